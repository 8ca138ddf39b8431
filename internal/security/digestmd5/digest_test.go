package digestmd5

import (
	"strings"
	"testing"
)

// The exchange was recorded from Apache ZooKeeper.
func TestDigestMD5(t *testing.T) {
	const nonce = "rVn46ErAH0KDOQWtohUDb9u3dWgR8M3mIRCKQpw4"
	const response = `charset=utf-8,username="kafka",realm="zk-sasl-md5",nonce="` + nonce +
		`",nc=00000001,cnonce="cafe",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=2c64268c83e41d552c6ec5a5fead3303,qop=auth`
	const confirmation = "rspauth=cc480c8cc790874b07d4c3e8d34ef69d"
	if got, proof, err := Respond(Challenge(nonce), "kafka", "zkpass", "cafe"); got != response || proof != confirmation || err != nil {
		t.Errorf("%q, %q, %v", got, proof, err)
	}
	users := map[string]string{"kafka": "zkpass"}
	if user, proof, err := Verify(response, nonce, users); user != "kafka" || proof != confirmation || err != nil {
		t.Errorf("%q, %q, %v", user, proof, err)
	}
	if _, _, err := Verify(response, "another", users); err == nil {
		t.Error("the response to another challenge is accepted")
	}
	for n := range strings.Index(response, ",qop") {
		if _, _, err := Verify(response[:n], nonce, users); err == nil {
			t.Errorf("%q is accepted", response[:n])
		}
	}
}

func TestUserNeedsQuoting(t *testing.T) {
	const name = `Zoë "a\b", c`
	response, want, _ := Respond(Challenge("n"), name, "пароль", "c")
	if user, proof, err := Verify(response, "n", map[string]string{name: "пароль"}); user != name || proof != want || err != nil {
		t.Errorf("%q, %q, %v", user, proof, err)
	}
}
