# One static binary, nothing else. Build it first: make image-binary
FROM scratch
COPY bin/linux/zkcontroller /zkcontroller
USER 65534:65534
STOPSIGNAL SIGTERM
ENTRYPOINT ["/zkcontroller"]
