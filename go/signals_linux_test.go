package seafoam_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"

	"seafoam.internal/seafoam"
)

func blocksSigterm(t *testing.T, status []byte) bool {
	digits := regexp.MustCompile(`SigBlk:\s*(\w+)`).FindSubmatch(status)[1]
	return must1(strconv.ParseUint(string(digits), 16, 64))(t)>>(syscall.SIGTERM-1)&1 == 1
}

func TestTheEngineBlocksSignalsAndChildrenDoNot(t *testing.T) {
	start(t, seafoam.WithAdminAddress("127.0.0.1:0"))
	// The test program's own name also begins with "seafoam".
	isOwn := regexp.MustCompile(`^Name:\s*seafoam(-admin)?\n`)
	eventually(t, "the threads block signals", func() bool {
		count := 0
		for _, path := range must1(filepath.Glob("/proc/self/task/*/status"))(t) {
			if status, err := os.ReadFile(path); err == nil && isOwn.Match(status) {
				if !blocksSigterm(t, status) {
					return false
				}
				count++
			}
		}
		return count > 1
	})
	if blocksSigterm(t, must1(exec.Command("cat", "/proc/self/status").Output())(t)) {
		t.Error("a child has inherited a blocked signal")
	}
}
