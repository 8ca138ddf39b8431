name: Bug report
description: zkcontroller does something wrong
body:
  - type: markdown
    attributes:
      value: >
        Issues are public. Report a vulnerability privately, as
        [the security policy](https://github.com/zkcontroller/zkcontroller/security/policy) describes.
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `zkcontroller version`
    validations:
      required: true
  - type: input
    id: environment
    attributes:
      label: Environment
      description: Your operating system, and the versions of Kafka, ZooKeeper and the client library, if you use them
  - type: textarea
    id: report
    attributes:
      label: What happened
      description: The commands that you ran, what they printed, and what you expected
    validations:
      required: true
  - type: textarea
    id: files
    attributes:
      label: Logs and files
      description: >
        **Read each file before you attach it.** A snapshot leaves out the secrets that it recognizes, but keeps one
        under an unusual key. Snapshots, event logs and logs name your hosts and topics. Never attach ZooKeeper's own
        data files, key stores or JAAS files.
