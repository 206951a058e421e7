package seafoam_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// The reader of the list of scenarios that every language plays (testing/scenarios/README.md).

type story struct {
	Name   string
	Config map[string]string
	Nodes  map[string]map[string]string
	Steps  []step
	Expect map[string][]string
	Same   [][]string
}

type step struct {
	Do, Node, As, On, Line, Key, Value, Target, Address, Status, Call, Group string
	Join, Kinds, Names, Says, Missing, Keys, Entries                         []string
	Config, Tags, Headers                                                    map[string]string
	To                                                                       *[]string
	Members                                                                  *int
	Reads                                                                    *bool
	Weight                                                                   *uint8
	NearestFirst                                                             bool `json:"nearest_first"`
	Fill                                                                     int
	WithinMillis                                                             int64 `json:"within_millis"`
	Capacity                                                                 *int
	Initial                                                                  bool
	SharesState                                                              bool `json:"shares_state"`
	Text, Hex, Error, Subject                                                *string
	Job, Above, Reason                                                       string
	Held, Valid, Disk                                                        bool
	Winners                                                                  int
	RememberMillis                                                           int64 `json:"remember_millis"`
	RememberForever                                                          bool  `json:"remember_forever"`
	mapFields
}

type storyList struct {
	Format              int
	DeadlineMillis      int64 `json:"deadline_millis"`
	Scenarios, Controls []story
	Normalisation       []struct {
		What         string
		Lines, Gives []string
	}
}

func stories(t *testing.T) storyList {
	t.Helper()
	var list storyList
	reader := json.NewDecoder(bytes.NewReader(must1(os.ReadFile(filepath.Join("..", "testing", "scenarios", "scenarios.json")))(t)))
	must(t, reader.Decode(&list))
	if list.Format != 2 || len(list.Scenarios) == 0 || len(list.Controls) == 0 || len(list.Normalisation) == 0 {
		t.Fatalf("the list is of format %d, or lacks a part", list.Format)
	}
	return list
}

// lineOf is an event as the list writes it; empty for kinds that it leaves out. Work has a line for each
// key.
func lineOf(event seafoam.Event) string {
	switch event := event.(type) {
	case *seafoam.StatusEvent:
		return fmt.Sprintf("status %s %v>%v", event.Node.Name, event.Previous, event.Status)
	case *seafoam.BroadcastEvent:
		return "broadcast " + event.Origin.Name + " " + payloadOf(event.Bytes)
	case *seafoam.MessageEvent:
		return "message " + event.Sender.Name + " " + payloadOf(event.Bytes)
	case *seafoam.RequestEvent:
		return "request " + event.Sender.Name + " " + payloadOf(event.Bytes)
	case *seafoam.SubjectMessageEvent:
		return "subject_message " + event.Sender.Name + " " + event.Subject + " " + payloadOf(event.Bytes)
	case *seafoam.SubjectRequestEvent:
		return "subject_request " + event.Sender.Name + " " + event.Subject + " " + payloadOf(event.Bytes)
	case *seafoam.PresenceEvent:
		return "presence " + entryOf(event.PresenceEntry) + joinedOrGone[event.Joined]
	case *seafoam.AnswerEvent:
		if event.Error != nil {
			return "answer " + event.Node.Name + " " + codeOf(event.Error)
		}
		return "answer " + event.Node.Name + " " + payloadOf(event.Bytes)
	case *seafoam.StateEvent:
		if event.Node == nil {
			return "state - -"
		}
		return "state " + event.Node.Name + " " + payloadOf(event.Bytes)
	case *seafoam.WorkEvent:
		var lines []string
		for _, key := range event.Added {
			lines = append(lines, "work "+key+" added")
		}
		for _, key := range event.Removed {
			lines = append(lines, "work "+key+" removed")
		}
		return strings.Join(lines, "\n")
	case *seafoam.MemberEvent:
		return "member " + event.Node.Name + joinedOrGone[event.Joined]
	case *seafoam.NodeEvent:
		return "node " + event.Node.Name + " " + cmp.Or(pairsOf(event.Node.Tags), "-")
	case *seafoam.ConflictEvent:
		return "conflict " + event.Node.Name
	case *seafoam.DatacenterEvent:
		word := "back"
		if event.Lost {
			word = "lost"
		}
		return fmt.Sprintf("datacenter %d %s", event.Number, word)
	case *seafoam.ValidityEvent:
		return validityLine(event)
	case *seafoam.LeaderEvent:
		return "leader " + nameOf(event.Leader)
	case *seafoam.LaggedEvent:
		return fmt.Sprint("lagged ", event.Missed)
	case *seafoam.ClosedEvent:
		return strings.TrimSpace("closed " + codeOf(event.Error))
	default:
		return ""
	}
}

var joinedOrGone = map[bool]string{true: " joined", false: " gone"}

func entryOf(entry seafoam.PresenceEntry) string {
	return entry.Key + " " + entry.Subject + " " + entry.Node.Name + " " + payloadOf(entry.Value)
}

func codeOf(err error) string {
	if failure, ok := errors.AsType[*seafoam.Error](err); ok {
		return failure.Code.String()
	}
	return ""
}

// longest is the number of bytes of a payload that are written in full.
const longest = 1024

func payloadOf(payload []byte) string {
	if len(payload) > longest {
		return fmt.Sprint(len(payload), " bytes")
	}
	return cmp.Or(hex.EncodeToString(payload), "-")
}

func namesOf(nodes []*seafoam.Node) []string {
	var names []string
	for _, node := range nodes {
		names = append(names, node.Name)
	}
	return names
}

func pairsOf(texts map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		pairs = append(pairs, name+"="+texts[name])
	}
	return strings.Join(pairs, ",")
}

// endingOf returns the end of a line: the headers, or the sender in lagged.
func endingOf(event seafoam.Event) string {
	var ending string
	if lagged, ok := event.(*seafoam.LaggedEvent); ok && lagged.Sender != nil {
		ending = lagged.Sender.Name
	} else if headers := reflect.ValueOf(event).Elem().FieldByName("Headers"); headers.IsValid() {
		ending = pairsOf(headers.Interface().(map[string]string))
	}
	return strings.TrimRight(" "+ending, " ")
}

// subjectOf is whom a line is about: lagged sorts before all nodes, closed behind them.
func subjectOf(line string) string {
	words := strings.Fields(line)
	switch words[0] {
	case "lagged":
		return ""
	case "closed":
		return "~"
	}
	return words[1]
}

// normalised removes the lines that depend on timing, and groups the others by subject.
func normalised(lines []string) []string {
	held, kept := map[string]string{}, []string{}
	for _, line := range lines {
		if strings.HasPrefix(line, "validity ") || strings.HasPrefix(line, "leader ") {
			continue
		}
		change, isStatus := strings.CutPrefix(line, "status ")
		if !isStatus {
			kept = append(kept, line)
			continue
		}
		subject, change, _ := strings.Cut(change, " ")
		before, now, _ := strings.Cut(change, ">")
		if first, ok := held[subject]; ok && before == "suspected" {
			before = first
			delete(held, subject)
		}
		if now == "suspected" {
			held[subject] = before
		} else if now != before {
			kept = append(kept, "status "+subject+" "+before+">"+now)
		}
	}
	slices.SortStableFunc(kept, func(a, b string) int { return strings.Compare(subjectOf(a), subjectOf(b)) })
	return kept
}

// stream is one subscription, what was read of it, and how far the steps have looked.
type stream struct {
	events interface {
		Next(ctx context.Context) (seafoam.Event, error)
	}
	seen  map[string]int
	lines []string
	// asked is the ID of the last event that the program can answer.
	asked uint64
}

func (s *stream) add(event seafoam.Event) {
	switch event := event.(type) {
	case *seafoam.RequestEvent:
		s.asked = event.ID
	case *seafoam.SubjectRequestEvent:
		s.asked = event.ID
	case *seafoam.StateEvent:
		s.asked = event.ID
	case *seafoam.WorkEvent:
		s.asked = event.ID
	}
	if line := lineOf(event); line != "" {
		s.lines = append(s.lines, strings.Split(line+endingOf(event), "\n")...)
	}
}

// answers are those to a question to all, as a stream: its last event is a ClosedEvent.
type answers chan seafoam.Event

func (a answers) Next(ctx context.Context) (seafoam.Event, error) {
	select {
	case event, ok := <-a:
		if ok {
			return event, nil
		}
		return nil, io.EOF
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// answer is the outcome of a request.
type answer struct {
	payload []byte
	err     error
}

// until reads until something holds, or nothing came in time.
func (s *stream) until(limit time.Duration, done func() bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for !done() {
		event, err := s.events.Next(ctx)
		if err != nil {
			return done()
		}
		s.add(event)
	}
	return true
}

// play is one scenario, from its first step to the comparison.
type play struct {
	story
	group     string
	deadline  time.Duration
	clusters  map[string]*seafoam.Cluster
	addresses map[string]string
	streams   map[string]*stream
	requests  map[string]chan answer
	tenures   map[string]*seafoam.Tenure
	numbers   map[string]uint64
	tempDir   func() string
	maps      map[string]*playedMap
	requestSteps
}

var plays atomic.Int64

// errVain is what fails because it waited in vain, which no control may.
var errVain = errors.New("did not come")

func (s story) play(t *testing.T, deadline time.Duration) (err error) {
	p := &play{
		s, fmt.Sprint(s.Name, "-", os.Getpid(), "-", plays.Add(1)), deadline,
		map[string]*seafoam.Cluster{}, map[string]string{}, map[string]*stream{}, map[string]chan answer{},
		map[string]*seafoam.Tenure{}, map[string]uint64{}, t.TempDir, map[string]*playedMap{}, newRequestSteps(),
	}
	defer p.end()
	defer func() {
		for _, cluster := range p.clusters {
			err = errors.Join(err, cluster.Close())
		}
		for _, each := range p.maps {
			each.stopWatch()
		}
		for name, each := range p.streams {
			if p.served[name] != nil {
				continue
			}
			if events, ok := each.events.(*seafoam.Subscription); ok {
				defer events.Close()
			}
			each.until(deadline, func() bool { return false })
			closed := func(line string) bool { return strings.HasPrefix(line, "closed") }
			if at := slices.IndexFunc(each.lines, closed); at < 0 || at != len(each.lines)-1 {
				err = errors.Join(err, fmt.Errorf("%s ended wrongly: %q", name, each.lines))
			}
		}
		for _, names := range s.Same {
			for _, name := range names[1:] {
				if first, other := p.streams[names[0]].lines, p.streams[name].lines; !slices.Equal(first, other) {
					err = errors.Join(err, fmt.Errorf("%v differ: %q, %q", names, first, other))
				}
			}
		}
	}()
	for number, step := range s.Steps {
		if err := p.step(step); err != nil {
			return fmt.Errorf("step %d %s: %w", number+1, step.Do, err)
		}
	}
	for name, lines := range s.Expect {
		each := p.streams[name]
		each.until(deadline, func() bool { return len(normalised(each.lines)) >= len(lines) })
		each.until(time.Millisecond, func() bool { return false })
		if got := normalised(each.lines); !slices.Equal(got, normalised(lines)) {
			return fmt.Errorf("%s saw %q, not %q", name, got, lines)
		}
	}
	return nil
}

// step makes one step; where it names an error, exactly that one must come.
func (p *play) step(step step) error {
	wrong, err := p.make(step)
	var failure *seafoam.Error
	switch {
	case wrong != nil:
		return wrong
	case err == nil && step.Error != nil:
		return errors.New("it did not fail")
	case err == nil:
		return nil
	case !errors.As(err, &failure) || step.Error == nil || failure.Code.String() != *step.Error:
		return fmt.Errorf("it failed with %w", err)
	}
	if failure.IsMemberGone && errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the loss of a member looks like a deadline: %w", err)
	}
	gone := map[bool]int{true: 1}[failure.IsMemberGone]
	said := fmt.Sprintf("%s [gone %d] [code %d]", failure.Message, gone, failure.ApplicationCode)
	for _, text := range step.Says {
		if !strings.Contains(said, text) {
			return fmt.Errorf("%q does not say %q", said, text)
		}
	}
	return nil
}

// make makes the call of a step: what the story finds wrong with it, and what it answered.
func (p *play) make(step step) (wrong, err error) {
	limit := p.deadline
	if step.WithinMillis > 0 {
		limit = time.Duration(step.WithinMillis) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if slices.Contains([]string{"serve", "handler", "release", "stream", "parts", "cancel"}, step.Do) {
		return p.makeAboutRequests(ctx, step)
	}
	cluster := p.clusters[step.Node]
	if on, ok := p.streams[step.On]; ok && step.Do != "await" {
		if group, ok := on.events.(*seafoam.Group); ok {
			return p.makeInGroup(ctx, group, step)
		}
	}
	switch step.Do {
	case "start":
		return nil, p.start(ctx, step)
	case "open_map", "maps", "map_set", "map_get", "map_peek", "map_entries", "map_delete", "map_add", "map_watch",
		"map_touch", "map_scan":
		return p.makeInMap(ctx, step)
	case "subscribe":
		return nil, p.subscribe(step)
	case "await":
		return p.await(step), nil
	case "ready":
		if step.Valid {
			return nil, cluster.ReadyValid(ctx, *step.Members)
		}
		return nil, step.ready(ctx, cluster)
	case "broadcast":
		_, err = cluster.Broadcast(step.payload())
	case "send":
		err = cluster.Send(ctx, step.Target, step.payload())
	case "join_group":
		group, err := cluster.Group(step.Group, step.groupOptions()...)
		if err == nil {
			p.streams[step.As] = &stream{events: group, seen: map[string]int{}}
		}
		return nil, err
	case "answer":
		answer := <-p.requests[step.On]
		if answer.err == nil && string(answer.payload) != *step.Text {
			wrong = fmt.Errorf("the answer is %q", answer.payload)
		}
		return wrong, answer.err
	case "set_tags":
		err = cluster.SetTags(step.Tags)
	case "leave":
		err = cluster.Leave(ctx)
	case "close":
		err = cluster.Abort()
	case "flush":
		err = cluster.Close()
	case "set":
		err = cluster.Set(step.Key, step.Value)
	case "add_node":
		address := step.Address
		if address == "" {
			address = p.addresses[step.Target]
		}
		_, err = cluster.AddNode(address)
	case "remove_node":
		_, err = cluster.RemoveNode(step.Target)
	case "forget":
		_, err = cluster.Forget(step.Target)
	case "ping_node":
		_, err = cluster.PingNode(ctx, step.Target)
	case "update_node_status":
		var status seafoam.NodeStatus
		wrong = status.UnmarshalText([]byte(step.Status))
		err = cluster.UpdateNodeStatus(step.Target, status)
	case "call":
		return p.call(ctx, cluster, step.Call)
	default:
		return p.makeAboutMembers(ctx, cluster, step)
	}
	return wrong, err
}

// makeInGroup makes a call of a group, as make does.
func (p *play) makeInGroup(ctx context.Context, group *seafoam.Group, step step) (wrong, err error) {
	if step.Headers != nil {
		group = group.WithHeaders(step.Headers)
	}
	delivery := ctx
	if step.WithinMillis == 0 {
		delivery = context.Background() // with a deadline, it would wait for programs that do not read
	}
	switch step.Do {
	case "ready":
		err = step.ready(ctx, group)
	case "publish":
		receipt, err := step.publish(delivery, group)
		if err != nil {
			return nil, err
		}
		if names := namesOf(receipt.Missing); !slices.Equal(names, step.Missing) {
			wrong = fmt.Errorf("missing are %v", names)
		}
		return wrong, nil
	case "post":
		err = step.post(group)
	case "owner":
		return step.owner(group)
	case "send":
		err = group.Send(delivery, step.Target, step.payload())
	case "request":
		outcome := make(chan answer, 1)
		p.requests[step.As] = outcome
		ctx := p.outlast(ctx, step.As)
		go func() {
			payload, err := step.request(ctx, group)
			outcome <- answer{payload, err}
		}()
	case "ask":
		deadline, _ := ctx.Deadline() // the call outlasts the step
		all, err := step.ask(patient{context.Background(), deadline}, group)
		if err != nil {
			return nil, err
		}
		events := make(answers, len(p.clusters)) // has room for one of each other member, and the end
		p.streams[step.As] = &stream{events: events, seen: map[string]int{}}
		go func() {
			for event := range all {
				events <- event
			}
			events <- &seafoam.ClosedEvent{}
			close(events)
		}()
	case "reply":
		err = group.Reply(p.streams[step.On].asked, step.payload())
	case "refuse":
		err = group.Refuse(p.streams[step.On].asked, *step.Text)
	case "group_owners":
		return step.groupOwners(group)
	case "set_max_requests":
		err = group.SetMaxRequests(uint32(*step.Members))
	case "set_state_interval":
		err = group.SetStateInterval(time.Duration(step.WithinMillis) * time.Millisecond)
	case "set_weight":
		err = group.SetWeight(*step.Weight)
	case "share":
		err = group.Share(step.Keys, seafoam.SameWeight)
	case "share_exclusively":
		err = group.ShareExclusively(step.Keys, seafoam.SameWeight)
	case "token":
		return p.token(group, step)
	case "leave_group":
		group.Leave()
	default:
		return step.makeWithSubject(ctx, group)
	}
	return wrong, err
}

// payload is what a step sends; the schema of the list says that hexadecimal digits are such.
func (s step) payload() []byte {
	switch {
	case s.Text != nil:
		return []byte(*s.Text)
	case s.Hex != nil:
		payload, _ := hex.DecodeString(*s.Hex)
		return payload
	}
	return bytes.Repeat([]byte("x"), s.Fill)
}

func (p *play) call(ctx context.Context, cluster *seafoam.Cluster, name string) (wrong, err error) {
	switch name {
	case "local_node":
		_, err = cluster.LocalNode()
	case "all_nodes":
		_, err = cluster.AllNodes()
	case "healthy_nodes":
		_, err = cluster.HealthyNodes()
	case "stats":
		_, err = cluster.Stats()
	case "leader":
		_, err = cluster.Leader()
	case "lease":
		_, err = cluster.Lease()
	case "validity":
		_, err = cluster.Validity()
	case "resign":
		err = cluster.Resign(ctx)
	default:
		wrong = fmt.Errorf("no call is called %q", name)
	}
	return wrong, err
}

func (p *play) start(ctx context.Context, step step) error {
	var seeds []string
	for _, label := range step.Join {
		seeds = append(seeds, p.addresses[label])
	}
	config := map[string]string{
		"name": step.Node, "cluster_name": p.group, "listen_port": "0", "multicast_enabled": "false",
		"initial_hosts": strings.Join(seeds, ","), "arbiter": "none", "store_dir": os.Getenv(storeVariable),
	}
	if step.Disk {
		config["state_dir"] = p.tempDir()
	}
	for _, more := range []map[string]string{p.Config, p.Nodes[step.Node], step.Config} {
		maps.Copy(config, more)
	}
	options := []seafoam.Option{seafoam.WithoutEnvironment(), seafoam.WithLogLevel(seafoam.LevelOff)}
	for key, value := range config {
		options = append(options, seafoam.With(key, value))
	}
	cluster, err := seafoam.Start(ctx, options...)
	if err != nil {
		return err
	}
	p.clusters[step.Node] = cluster
	node, err := cluster.LocalNode()
	if err != nil {
		return err
	}
	p.addresses[step.Node] = node.Address
	return p.open(cluster, step.Node, seafoam.Initial())
}

func (p *play) open(cluster *seafoam.Cluster, name string, options ...seafoam.EventOption) error {
	events, err := cluster.Subscribe(options...)
	if err == nil {
		p.streams[name] = &stream{events: events, seen: map[string]int{}}
	}
	return err
}

func (p *play) subscribe(step step) error {
	var options []seafoam.EventOption
	var kinds []seafoam.EventKind
	for _, word := range step.Kinds {
		var kind seafoam.EventKind
		if err := kind.UnmarshalText([]byte(word)); err != nil {
			return err
		}
		kinds = append(kinds, kind)
	}
	options = append(options, seafoam.OnlyKinds(kinds...))
	if step.Capacity != nil {
		options = append(options, seafoam.Capacity(*step.Capacity))
	}
	if step.Initial {
		options = append(options, seafoam.Initial())
	}
	return p.open(p.clusters[step.Node], step.As, options...)
}

// await waits for a line behind the last one that was found about the same subject.
func (p *play) await(step step) error {
	on, subject := p.streams[step.On], subjectOf(step.Line)
	begin, at := on.seen[subject], -1
	found := func() bool {
		if begin < len(on.lines) {
			at = slices.Index(on.lines[begin:], step.Line)
		}
		return at >= 0
	}
	if !on.until(p.deadline, found) {
		return fmt.Errorf("%q %w; %s saw %q", step.Line, errVain, step.On, on.lines)
	}
	on.seen[subject] = begin + at + 1
	return nil
}

// Safety test: never retried.
func TestScenarios(t *testing.T) {
	t.Parallel()
	list := stories(t)
	deadline := time.Duration(list.DeadlineMillis) * time.Millisecond
	play := func(t *testing.T, withLease bool) {
		for _, each := range list.Scenarios {
			if _, hasLease := each.Config["leader_lease_millis"]; hasLease != withLease {
				continue
			}
			t.Run(each.Name, func(t *testing.T) {
				t.Parallel() // most of it is waiting
				must(t, each.play(t, deadline))
			})
		}
	}
	// All nodes share one runtime, so the floods and long messages of the other stories would delay renewals.
	t.Run("with a lease", func(t *testing.T) { play(t, true) })
	t.Run("others", func(t *testing.T) {
		play(t, false)
		for _, each := range list.Controls {
			t.Run("control "+each.Name, func(t *testing.T) {
				t.Parallel()
				if err := each.play(t, deadline); err == nil || errors.Is(err, errVain) {
					t.Errorf("it must fail, and not by waiting: %v", err)
				}
			})
		}
	})
}

func TestNormalisation(t *testing.T) {
	for _, each := range stories(t).Normalisation {
		if got := normalised(each.Lines); !slices.Equal(got, each.Gives) {
			t.Errorf("%s: %q, not %q", each.What, got, each.Gives)
		}
	}
}
