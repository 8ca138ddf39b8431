//go:build linux

package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
)

// send asks the admin port, and gives the body of a successful response to read.
func (c *cluster) send(method, path, body string, header http.Header, read func(io.Reader) error) error {
	req, err := http.NewRequest(method, "http://"+c.admin+c.expand(path), strings.NewReader(c.expand(body)))
	if err != nil {
		return err
	}
	req.Header = header
	resp, err := (&http.Client{Timeout: timeout}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return read(resp.Body)
}

func discard(r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

func (c *cluster) get(path string) error { return c.send(http.MethodGet, path, "", nil, discard) }

func (c *cluster) post(path, body string) error {
	return c.send(http.MethodPost, path, body, nil, discard)
}

var tokenField = regexp.MustCompile(`name="token" value="(\w+)"`)

// act previews an action and confirms it, as a browser does.
func (c *cluster) act(name, form string) error {
	path := "/actions/" + name
	var preview strings.Builder
	err := c.send(http.MethodGet, path+"?"+form, "", nil, func(r io.Reader) error {
		_, err := io.Copy(&preview, r)
		return err
	})
	if err != nil {
		return fmt.Errorf("preview: %w", err)
	}
	token := tokenField.FindStringSubmatch(preview.String())
	if token == nil {
		return errors.New("the preview has no token")
	}
	header := http.Header{"Origin": {"http://" + c.admin}, "Content-Type": {"application/x-www-form-urlencoded"}}
	return c.send(http.MethodPost, path, form+"&confirm=yes&token="+token[1], header, discard)
}

// readStream reads the event stream from its start to the present, which the first state event marks.
// If there are more events than the stream's backlog holds, the server only says that they were missed.
func (c *cluster) readStream() error {
	return c.send(http.MethodGet, "/api/v1/stream?after=0", "", nil, func(r io.Reader) error {
		lines := bufio.NewScanner(r)
		lines.Buffer(nil, 64<<20)
		for lines.Scan() {
			if lines.Text() == "event: state" {
				return nil
			}
		}
		return cmp.Or(lines.Err(), io.ErrUnexpectedEOF)
	})
}
