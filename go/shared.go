package seafoam

import (
	"context"
	"errors"
	"slices"
)

// common is the cluster of the process. The holder of turn can use the other fields.
var common = struct {
	turn    chan struct{}
	cluster *Cluster
	// The options of the last start that set configuration keys.
	settings []Option
}{turn: make(chan struct{}, 1)}

// Shared returns the one cluster that all packages of a process share. The first call starts it with
// its options, as Start does, and so does the first call after it was closed or has failed to start.
// If that call has no settings, the earlier ones apply again, except after LeaveShared.
//
// listen_port is 9999-10030 by default, or any free port if these are in use, except with voters or a port
// in advertise_address.
//
// Later calls need no options. They can repeat values, but not change them. WithSubscription,
// WithEventHandler and WithLogger take effect at each call.
//
// Go runs no code when a process exits, so main should defer LeaveShared.
//
// Errors: ErrInvalidConfig if the cluster runs with another value, and those of Start.
func Shared(ctx context.Context, options ...Option) (*Cluster, error) {
	select {
	case common.turn <- struct{}{}:
		defer func() { <-common.turn }()
	case <-ctx.Done():
		return nil, contextError(ctx, "shared")
	}
	if common.cluster != nil && !common.cluster.IsClosed() {
		if err := applyToShared(options); err != nil {
			return nil, err
		}
		return common.cluster, nil
	}
	if common.cluster != nil {
		_ = common.cluster.Close() // frees a cluster that has closed itself
	}
	settings := slices.DeleteFunc(slices.Clone(options), func(it Option) bool { return it.key == "" && !it.bare })
	if len(settings) == 0 {
		settings, options = common.settings, slices.Concat(common.settings, options)
	}
	var err error
	if common.cluster, err = start(ctx, options, true); err == nil {
		common.settings = settings
	}
	return common.cluster, err
}

// applyToShared checks the options of a later call, and opens their subscriptions.
func applyToShared(options []Option) error {
	check := func(config uintptr) error { return common.cluster.call(seafoamFlatSharedCheck, config) }
	if err := withConfig(options, check); err != nil {
		return err
	}
	for _, option := range options {
		if option.subscribe != nil {
			started, err := option.subscribe(common.cluster)
			if err != nil {
				return err
			}
			started()
		}
	}
	return nil
}

// LeaveShared makes the cluster of Shared leave, and closes it. It does nothing if there is none.
// It also discards the settings that Shared remembers.
//
//	defer seafoam.LeaveShared(context.Background()) // 5 s at most after the work has stopped
//
// Errors: those of Cluster.Leave. The cluster is closed nevertheless.
func LeaveShared(ctx context.Context) error {
	common.turn <- struct{}{}
	cluster := common.cluster
	common.cluster, common.settings = nil, nil
	<-common.turn // callbacks can call Shared while Close waits for them
	if cluster == nil {
		return nil
	}
	err := cluster.Leave(ctx)
	if errors.Is(err, ErrClosed) {
		err = nil
	}
	return errors.Join(err, cluster.Close())
}
