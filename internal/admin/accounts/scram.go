package accounts

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
)

// mechanism is a SCRAM mechanism.
type mechanism struct {
	name string // also the key in the user's node
	hash func() hash.Hash
}

// mechanisms is indexed by the protocol's number.
var mechanisms = map[int8]mechanism{1: {"SCRAM-SHA-256", sha256.New}, 2: {"SCRAM-SHA-512", sha512.New}}

const minIterations, maxIterations = 4096, 16384

// credential returns the stored form of a password, which reveals neither the password nor its
// salted form (RFC 5802).
func (m mechanism) credential(salt, salted []byte, iterations int32) string {
	mac := func(text string) []byte {
		h := hmac.New(m.hash, salted)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	stored := m.hash()
	stored.Write(mac("Client Key"))
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("salt=%s,stored_key=%s,server_key=%s,iterations=%d", b64(salt), b64(stored.Sum(nil)), b64(mac("Server Key")), iterations)
}

// iterationsOf returns the iteration count, the only public part of a credential.
func iterationsOf(credential string) (int32, error) {
	for _, part := range strings.Split(credential, ",") {
		if n, ok := strings.CutPrefix(part, "iterations="); ok {
			i, err := strconv.ParseInt(n, 10, 32)
			return int32(i), err
		}
	}
	return 0, fmt.Errorf("a stored credential has no iterations")
}

// scramChange is the requested change of one user.
type scramChange struct {
	mechanisms []int8 // of all operations, to find duplicates
	remove     []int8
	set        map[int8]kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	refused    error // why it is invalid regardless of what is stored
}

// AlterSCRAM sets and deletes passwords, atomically for each user.
func (a *Accounts) AlterSCRAM(ctx context.Context, req *kmsg.AlterUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	done, err := a.acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	names, changes := scramChanges(req)
	errs := adminzk.AlterItems(ctx, a.store, names, func(name string) (adminzk.Edit, error) {
		return a.edit(ctx, "users/"+nodeName(&name), changes[name].apply), changes[name].refused
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	for i, name := range names {
		row := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		row.User = name
		row.ErrorCode, row.ErrorMessage = apierror.Fields(errs[i])
		resp.Results = append(resp.Results, row)
	}
	return resp, nil
}

// scramChanges returns the users in request order and the change of each.
func scramChanges(req *kmsg.AlterUserSCRAMCredentialsRequest) ([]string, map[string]*scramChange) {
	var names []string
	changes := map[string]*scramChange{}
	of := func(name string, number int8) *scramChange {
		c := changes[name]
		if c == nil {
			c = &scramChange{set: map[int8]kmsg.AlterUserSCRAMCredentialsRequestUpsertion{}}
			changes[name], names = c, append(names, name)
		}
		c.mechanisms = append(c.mechanisms, number)
		switch _, known := mechanisms[number]; {
		case name == "":
			c.refused = apierror.New(apierror.UnacceptableCredential, "the name of a user is empty")
		case !known:
			c.refused = apierror.New(apierror.UnsupportedSASLMechanism, "there is no SCRAM mechanism %d", number)
		}
		return c
	}
	for _, d := range req.Deletions {
		c := of(d.Name, d.Mechanism)
		c.remove = append(c.remove, d.Mechanism)
	}
	for _, u := range req.Upsertions {
		c := of(u.Name, u.Mechanism)
		c.set[u.Mechanism] = u
		switch {
		case c.refused != nil:
		case u.Iterations < minIterations:
			c.refused = apierror.New(apierror.UnacceptableCredential, "Too few iterations")
		case u.Iterations > maxIterations:
			c.refused = apierror.New(apierror.UnacceptableCredential, "Too many iterations")
		}
	}
	for _, c := range changes {
		if c.refused == nil && len(duplicates(c.mechanisms)) > 0 {
			c.refused = apierror.New(apierror.DuplicateResource, "one mechanism is in the request twice for the same user")
		}
	}
	return names, changes
}

// apply changes the user's configuration.
func (c *scramChange) apply(set map[string]string) error {
	for _, number := range c.remove {
		name := mechanisms[number].name
		if _, ok := set[name]; !ok {
			return apierror.New(apierror.ResourceNotFound, "Attempt to delete a user credential that does not exist")
		}
		delete(set, name)
	}
	for number, u := range c.set {
		m := mechanisms[number]
		set[m.name] = m.credential(u.Salt, u.SaltedPassword, u.Iterations)
	}
	return nil
}

// DescribeSCRAM returns the mechanisms for which the named users, or all users, have passwords.
func (a *Accounts) DescribeSCRAM(ctx context.Context, req *kmsg.DescribeUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	done, err := a.acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	resp := req.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	var names []string
	for _, u := range req.Users {
		names = append(names, u.Name)
	}
	explicit, double := len(names) > 0, duplicates(names)
	slices.Sort(names)
	if names = slices.Compact(names); !explicit {
		if names, err = a.users(ctx); err != nil {
			resp.ErrorCode, resp.ErrorMessage = apierror.Fields(err)
			return resp, ctx.Err()
		}
	}
	entities := make([]string, len(names))
	for i := range names {
		entities[i] = "users/" + nodeName(&names[i])
	}
	sets, err := a.read(ctx, entities...)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = apierror.Fields(err)
		return resp, ctx.Err()
	}
	for i, name := range names {
		row := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
		row.User = name
		infos, err := credentialInfos(sets[i])
		switch {
		case explicit && name == "":
			err = apierror.New(apierror.ResourceNotFound, "the name of a user is empty")
		case double[name]:
			err = apierror.New(apierror.DuplicateResource, "user %q is in the request twice", name)
		case err == nil && len(infos) == 0 && explicit:
			err = apierror.New(apierror.ResourceNotFound, "user %q has no SCRAM credentials", name)
		case err == nil && len(infos) == 0:
			continue
		}
		if row.ErrorCode, row.ErrorMessage = apierror.Fields(err); err == nil {
			row.CredentialInfos = infos
		}
		resp.Results = append(resp.Results, row)
	}
	return resp, nil
}

// users returns the users that have a configuration, sorted.
func (a *Accounts) users(ctx context.Context) ([]string, error) {
	nodes, err := a.children(ctx, "users")
	if err != nil {
		return nil, err
	}
	var names []string
	for _, n := range nodes[0] {
		if name, ok := entityName(n); ok && name != nil {
			names = append(names, *name)
		}
	}
	slices.Sort(names)
	return names, nil
}

func credentialInfos(set map[string]string) ([]kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo, error) {
	var out []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo
	for number := int8(1); int(number) <= len(mechanisms); number++ {
		credential, ok := set[mechanisms[number].name]
		if !ok {
			continue
		}
		iterations, err := iterationsOf(credential)
		if err != nil {
			return nil, err
		}
		info := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
		info.Mechanism, info.Iterations = number, iterations
		out = append(out, info)
	}
	return out, nil
}
