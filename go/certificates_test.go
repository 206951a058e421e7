package seafoam_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"seafoam.internal/seafoam"
)

func TestTheSenderHasItsVerifiedIdentity(t *testing.T) {
	const request = "req -x509 -config /dev/null -noenc -newkey ed25519 -subj /CN=a -keyout key -out crt " +
		"-addext subjectAltName=DNS:shop.example"
	openssl := exec.Command("openssl", strings.Fields(request)...)
	openssl.Dir = t.TempDir()
	must(t, openssl.Run())
	certificate := filepath.Join(openssl.Dir, "crt")
	nodes := startEach(t, []string{"a", "b"}, seafoam.WithMeta([]byte("meta")),
		seafoam.With("tls_cert_file", certificate), seafoam.With("tls_ca_file", certificate),
		seafoam.With("tls_key_file", filepath.Join(openssl.Dir, "key")),
		seafoam.With("tls_members", "shop.example"), seafoam.WithSuspicionFloorMillis(endlessMillis))
	sender, receiver := must1(nodes[0].Group("chat"))(t), must1(nodes[1].Group("chat"))(t)
	must(t, sender.Ready(soon(t), 2))
	must(t, sender.Post([]byte("x")))
	for {
		if message, ok := must1(receiver.Next(soon(t)))(t).(*seafoam.MessageEvent); ok {
			if found := message.Sender.TLSIdentity; found != "shop.example" {
				t.Errorf("the sender is %q", found)
			}
			break
		}
	}
	if found := local(t, nodes[0]).TLSIdentity; found != "" {
		t.Errorf("a node of the table is %q", found)
	}
}
