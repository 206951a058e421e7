package seafoam_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"seafoam.internal/seafoam"
)

// The steps of scenarios about members, the quorum and the leader.

// makeAboutMembers makes one of these steps, as make does.
func (p *play) makeAboutMembers(ctx context.Context, cluster *seafoam.Cluster, step step) (wrong, err error) {
	switch step.Do {
	case "healthy":
		nodes, err := cluster.HealthyNodes()
		if err != nil {
			return nil, err
		}
		return checkNames(nodes, step.Names), nil
	case "receipt":
		return p.receipt(ctx, cluster, step)
	case "join":
		return p.join(ctx, cluster, step)
	case "owners":
		return step.owners(cluster)
	case "set_meta":
		err = cluster.SetMeta(step.payload())
	case "meta":
		node, err := cluster.Node(step.Target)
		if err == nil && !bytes.Equal(node.Meta, step.payload()) {
			wrong = fmt.Errorf("the metadata is %q", node.Meta)
		}
		return wrong, err
	case "is_valid":
		validity, err := cluster.Validity()
		if err == nil && (cluster.IsValid() != step.Valid || (validity.State == seafoam.ValidityValid) != step.Valid) {
			wrong = fmt.Errorf("IsValid is %v, and the validity is %+v", cluster.IsValid(), validity)
		}
		return wrong, err
	case "leader":
		return p.leader(cluster, step)
	case "transfer":
		err = cluster.TransferLeadership(ctx, step.Target)
	case "set_lighthouses":
		return p.setLighthouses(ctx, step)
	default:
		return p.makeOnce(ctx, step)
	}
	return nil, err
}

func checkNames(nodes []*seafoam.Node, expected []string) error {
	if names := namesOf(nodes); !slices.Equal(names, expected) {
		return fmt.Errorf("the nodes are %v, not %v", names, expected)
	}
	return nil
}

func nameOf(node *seafoam.Node) string {
	if node == nil {
		return "-"
	}
	return node.Name
}

func validityLine(event *seafoam.ValidityEvent) string {
	line := fmt.Sprintf("validity %v %v %d", event.Basis, event.State, event.Needed)
	if event.State == seafoam.ValidityInvalid {
		line += " " + strings.Join(event.Seen, ",") + " " + strings.Join(event.Missing, ",")
	}
	return line
}

func (p *play) receipt(ctx context.Context, cluster *seafoam.Cluster, step step) (wrong, err error) {
	until, _ := ctx.Deadline()
	receipt, err := cluster.BroadcastWithReceipt(context.Background(), step.payload(), max(time.Until(until), 0))
	if err != nil {
		return nil, err
	}
	if receipt.IsComplete() != (len(receipt.Missing) == 0) || !strings.HasPrefix(receipt.Label, p.addresses[step.Node]+":") {
		return fmt.Errorf("the receipt is %+v", receipt), nil
	}
	return errors.Join(checkNames(receipt.Confirmed, step.Names), checkNames(receipt.Missing, step.Missing)), nil
}

func (p *play) join(ctx context.Context, cluster *seafoam.Cluster, step step) (wrong, err error) {
	var addresses, failures, expected []string
	for _, label := range step.Join {
		addresses = append(addresses, p.addresses[label])
	}
	if step.Address != "" {
		addresses = append(addresses, step.Address)
	}
	joined, err := cluster.Join(ctx, addresses...)
	if err != nil {
		return nil, err
	}
	for _, failure := range joined.Failures {
		failures = append(failures, failure.Address, failure.Reason.String(), fmt.Sprint(failure.Message != ""))
	}
	if step.Reason != "" {
		expected = []string{step.Address, step.Reason, "true"}
	}
	if !slices.Equal(failures, expected) {
		return fmt.Errorf("the failures are %+v", joined.Failures), nil
	}
	return checkNames(joined.Members, step.Names), nil
}

func (s step) owners(cluster *seafoam.Cluster) (wrong, err error) {
	key := string(s.payload())
	owners, err := cluster.Owners(key, *s.Members, s.Tags)
	if err != nil {
		return nil, err
	}
	owner, err := cluster.Owner(key, s.Tags)
	if len(owners) == 0 && errors.Is(err, seafoam.ErrNotFound) {
		return checkNames(owners, s.Names), nil
	}
	if err == nil && (len(owners) == 0 || nameOf(owner) != owners[0].Name) {
		return fmt.Errorf("the owner is %v, and the owners are %v", owner, owners), nil
	}
	return checkNames(owners, s.Names), err
}

func (p *play) leader(cluster *seafoam.Cluster, step step) (wrong, err error) {
	leader, err := cluster.Leader()
	if err != nil {
		return nil, err
	}
	lease, err := cluster.Lease()
	if err != nil && !errors.Is(err, seafoam.ErrNotFound) {
		return nil, err
	}
	leads := step.Node == step.Target
	if leader.Name != step.Target || cluster.IsLeader() != leads || (lease != nil) != leads {
		return fmt.Errorf("the leader is %v, and the lease is %+v", leader, lease), nil
	}
	if leads {
		wrong = p.checkNumber(step, lease.Term)
	}
	return wrong, nil
}

func (p *play) setLighthouses(ctx context.Context, step step) (wrong, err error) {
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		done := true
		for _, name := range step.Names {
			err := p.clusters[name].SetLighthouses(strings.Split(step.Value, ",")...)
			if err != nil && !errors.Is(err, seafoam.ErrNotLeader) && !errors.Is(err, seafoam.ErrBusy) {
				return nil, err
			}
			list, err := p.clusters[name].Get("lighthouses")
			done = done && err == nil && list == step.Value
		}
		if done {
			return nil, nil
		}
	}
	return fmt.Errorf("the list %w", errVain), nil
}
