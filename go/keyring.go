package seafoam

import (
	"context"
	"time"
	"unsafe"
)

// GenerateKey creates an encryption key: 32 random bytes in base64.
//
// Give the same key to all nodes, either in the setting keys or in the file that keys_file names.
//
// Errors: ErrInternal if the system provides no random bytes.
func GenerateKey() (string, error) {
	if err := load(); err != nil {
		return "", err
	}
	var key uintptr
	if err := seafoamGenerateKey.try(uintptr(unsafe.Pointer(&key))); err != nil {
		return "", err
	}
	return takeText(key), nil
}

// KeyInfo describes an installed key without revealing it.
type KeyInfo struct {
	// ID is the id of the key, four hexadecimal digits.
	ID string
	// Seals reports whether this node encrypts with this key. It decrypts with all keys.
	Seals bool
}

// MemberKeys contains the keys of one member, as the member reported them.
type MemberKeys struct {
	// Name is the name of the member.
	Name string
	// Answered reports whether the member answered in time. If not, Keys is empty.
	Answered bool
	// Keys contains the ids of the keys. The member encrypts with the first one.
	Keys []string
}

// Keyring manages the encryption keys of one node. It can be used from several goroutines. Every
// method fails with ErrClosed after the cluster was closed.
//
// Keys are never sent over the network. To replace the key of a cluster, call Install with the new
// key on every node, then Rotate on one node, then Retire with the old key on every node.
type Keyring struct{ cluster *Cluster }

// Keyring returns the keys that encrypt the traffic of this cluster.
func (c *Cluster) Keyring() Keyring { return Keyring{c} }

// List returns the keys of this node, of which the first one encrypts.
//
// The list is empty if the cluster is not encrypted.
//
// Errors: ErrClosed.
func (k Keyring) List() ([]KeyInfo, error) {
	return k.keys(seafoamClusterKeyringList)
}

// Install adds a key for decryption, 32 bytes in base64, and returns its id.
//
// The node does not encrypt with the key until [Keyring.Use] or [Keyring.Rotate] is called.
// Installing a key again is not an error.
//
// Errors: ErrBadKey if the key is malformed, another key has the same id, the keyring is full, or
// the cluster was started without keys; ErrClosed. On failure, the keyring is unchanged.
func (k Keyring) Install(key string) (string, error) {
	id, err := k.cluster.get(seafoamClusterKeyringInstall, pass().text("key", key))
	return takeText(id), err
}

// Use makes this node, and no other, encrypt with an installed key.
//
// Errors: ErrBadKey if no installed key has this id; ErrClosed.
func (k Keyring) Use(keyID string) error {
	return k.cluster.callWithText(seafoamClusterKeyringUse, "key_id", keyID)
}

// Retire removes an installed key from this node only.
//
// Afterwards, the node drops packets that are encrypted with the removed key. This call does not
// check which keys the other members use, so first confirm with [Keyring.Report] that none of them
// still encrypts with the key.
//
// Errors: ErrBadKey if no installed key has this id, or if the node currently encrypts with that
// key; ErrClosed.
func (k Keyring) Retire(keyID string) error {
	return k.cluster.callWithText(seafoamClusterKeyringRetire, "key_id", keyID)
}

// Reload replaces all keys with those in keys_file, and returns them.
//
// Errors: ErrInvalidConfig if keys_file is not set or cannot be read; ErrBadKey for a malformed
// key; ErrKeyRequired if the file has no key; ErrClosed. On failure, the keyring is unchanged.
func (k Keyring) Reload() ([]KeyInfo, error) {
	return k.keys(seafoamClusterKeyringReload)
}

const (
	reportTimeout = 5 * time.Second
	rotateTimeout = 30 * time.Second
)

// Report asks every member which keys it has.
//
// The result also lists the members that did not respond in time.
//
// Note: Report waits for answers until the deadline of ctx, or for 5 s.
//
// Errors: ErrBusy if too many such calls are waiting; ErrClosed, the context's error.
func (k Keyring) Report(ctx context.Context) ([]MemberKeys, error) {
	return await(ctx, "keyring report", func(call uintptr) error {
		return k.cluster.call(seafoamClusterKeyringReportAsync, timeoutOf(ctx, reportTimeout), call)
	}, finishHandle(seafoamCallFinishKeyReport, takeKeyReport))
}

// Rotate makes the whole cluster encrypt with an installed key.
//
// The call waits until every healthy member has the key, tells all members to use it, and returns
// their responses. Nothing changes as long as a healthy member lacks the key. It is safe to retry
// the call at any time.
//
// Note: Rotate waits until the deadline of ctx, or for 30 s.
//
// Errors: ErrTimeout if a healthy member lacks the key or did not respond (the error message names
// that member); ErrBadKey if the key is not installed on this node; ErrBusy if too many such calls
// are waiting; ErrClosed, the context's error.
func (k Keyring) Rotate(ctx context.Context, keyID string) ([]MemberKeys, error) {
	return await(ctx, "keyring rotate", func(call uintptr) error {
		return k.cluster.callWithText(seafoamClusterKeyringRotateAsync, "key_id", keyID, timeoutOf(ctx, rotateTimeout), call)
	}, finishHandle(seafoamCallFinishKeyReport, takeKeyReport))
}

func (k Keyring) keys(list *function) ([]KeyInfo, error) {
	keys, err := k.cluster.get(list, pass())
	if err != nil {
		return nil, err
	}
	defer seafoamKeysFree.call(keys)
	return readList(keys, seafoamKeysLength, func(at uintptr) KeyInfo {
		return KeyInfo{readText(seafoamKeysID.call(keys, at)), isTrue(seafoamKeysSeals.call(keys, at))}
	}), nil
}

func takeKeyReport(report uintptr) []MemberKeys {
	defer seafoamKeyReportFree.call(report)
	return readList(report, seafoamKeyReportLength, func(at uintptr) MemberKeys {
		return MemberKeys{
			Name:     readText(seafoamKeyReportName.call(report, at)),
			Answered: isTrue(seafoamKeyReportAnswered.call(report, at)),
			Keys:     readTexts(seafoamKeyReportKeys.call(report, at), seafoamKeysLength, seafoamKeysID),
		}
	})
}
