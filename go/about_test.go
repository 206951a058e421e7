package seafoam_test

import (
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"seafoam.internal/seafoam"
)

func TestOperatorsSeeTheProgramAndItsLanguage(t *testing.T) {
	cluster := start(t, seafoam.WithProgram("shop 1.2"), seafoam.WithAdminAddress("127.0.0.1:0"))
	address := must1(cluster.Get(seafoam.KeyAdminAddress))(t)
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	response := must1(client.Get("http://" + address + "/members"))(t)
	defer response.Body.Close()
	text := string(must1(io.ReadAll(response.Body))(t))
	if !contains(text, `"shop 1.2"`) || !contains(text, `"go `+strings.TrimPrefix(runtime.Version(), "go")+`"`) {
		t.Errorf("the members are %s", text)
	}
}
