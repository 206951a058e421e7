//! A simulated cluster with everything that was done to it, and what followed.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::time::Duration;

use seafoam::play::Links;
use seafoam::{Error, Event, NodeStatus, Result};
use seafoam_sim::{Cluster, Seen};
use serde::Serialize;

use super::setup::{Action, Setup, refused};

/// Time advances in steps of this length, and actions happen between them. So a run does not depend
/// on the speed at which it is shown.
pub const TICK: Duration = Duration::from_millis(5);
/// Maximum numbers of entries of the story. Each kind drops only its own oldest entry, so the elections of
/// an unstable cluster do not displace the actions.
const MAX_ACTIONS: usize = 100;
const MAX_ELECTIONS: usize = 10;
/// Number of packets that are kept for the page to draw.
const MAX_PACKETS: usize = 300;
/// Pause of a process that continues when a person wants it to.
const ENDLESS_PAUSE: Duration = Duration::from_secs(1_000_000);

/// What one node thinks of another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Opinion {
    Unknown,
    Alive,
    Suspected,
    Gone,
}

/// What happened, and how long the cluster took to notice. All times are in milliseconds.
#[derive(Clone, Debug, Serialize)]
pub struct Incident {
    pub at: u64,
    #[serde(flatten)]
    pub what: What,
    /// Time until the first node suspected the victim.
    suspected: Option<u64>,
    /// Time until the first node declared it dead.
    dead: Option<u64>,
    /// Time until all nodes knew.
    known: Option<u64>,
    /// How far a broadcast has come.
    spread: Option<Spread>,
    /// Whether these times are still measured. What follows a later action is not credited to this one.
    #[serde(skip)]
    is_open: bool,
}

/// The progress of a broadcast.
#[derive(Clone, Debug, Serialize)]
struct Spread {
    /// The payload, which no other broadcast of the run has.
    text: String,
    /// Numbers of the nodes that have received it.
    reached: BTreeSet<usize>,
    /// Time until the last of them received it.
    last: u64,
}

#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub enum What {
    Action(Action),
    /// The cluster started.
    Begin {
        r#do: &'static str,
    },
    /// A node was elected, this time after the last leader was lost.
    Elected {
        r#do: &'static str,
        node: String,
        without: Option<u64>,
    },
}

impl What {
    const fn is_election(&self) -> bool {
        matches!(self, Self::Elected { .. })
    }

    /// Returns whether both are steps of the same slider.
    const fn continues(&self, earlier: &Self) -> bool {
        matches!(
            (self, earlier),
            (Self::Action(Action::Loss { .. }), Self::Action(Action::Loss { .. }))
                | (Self::Action(Action::Latency { .. }), Self::Action(Action::Latency { .. }))
        )
    }

    /// Returns whether an action changes the state whose detection this incident measures.
    fn is_ended_by(&self, later: &Action) -> bool {
        match self {
            Self::Begin { .. } | Self::Action(Action::Heal {}) => {
                later.subject().is_some() || matches!(later, Action::Split { .. })
            }
            Self::Action(action) => action.subject() == later.subject(),
            Self::Elected { .. } => true,
        }
    }
}

/// A simulated cluster, and its story.
pub struct Game {
    pub cluster: Cluster,
    /// The properties with the present loss and latency.
    setup: Setup,
    /// The properties at the start, with which a replay begins.
    first_setup: Setup,
    /// What happened so far, oldest first.
    pub deeds: Vec<Incident>,
    /// All actions so far, with their times.
    history: Vec<(u64, Action)>,
    /// Actions that still have to be repeated, with their times.
    script: VecDeque<(u64, Action)>,
    /// During a replay, the time that the repeated run had reached.
    replay_end: Option<u64>,
    paused: BTreeSet<usize>,
    unplugged: BTreeSet<usize>,
    /// Nodes that have said that they leave.
    left: BTreeSet<usize>,
    /// Nodes on the smaller side of a split.
    island: BTreeSet<usize>,
    /// The payload of the last broadcast, and the nodes whose present process has sent or received it.
    last_broadcast: (String, BTreeSet<usize>),
    numbers: HashMap<String, usize>,
    /// Running nodes that hear of the others.
    witnesses: Vec<usize>,
    /// What each node, by its number, thinks of each other.
    opinions: Vec<Vec<Opinion>>,
    links: Vec<Links>,
    leader: Option<usize>,
    /// Time at which the last leader was lost.
    leaderless: Option<u64>,
    /// Number of events that were read.
    read: u64,
    /// Time, sender and receiver of the last packets.
    packets: VecDeque<(u64, usize, usize)>,
}

impl Game {
    /// # Errors
    /// `invalid_config`.
    pub fn new(setup: Setup) -> Result<Self> {
        setup.check()?;
        let mut cluster = Cluster::start(setup.options())?;
        let (least, most) = setup.delays();
        cluster.set_delay(least, most)?;
        cluster.set_loss(u64::from(setup.loss) * 10, u64::from(setup.loss) * 10)?;
        cluster.world().record();
        let count = usize::from(setup.nodes);
        let names = cluster.names().enumerate();
        let mut game = Self {
            numbers: names.map(|(number, name)| (name.to_owned(), number)).collect(),
            witnesses: Vec::new(),
            cluster,
            first_setup: setup.clone(),
            setup,
            deeds: Vec::new(),
            history: Vec::new(),
            script: VecDeque::new(),
            replay_end: None,
            paused: BTreeSet::new(),
            unplugged: BTreeSet::new(),
            left: BTreeSet::new(),
            island: BTreeSet::new(),
            last_broadcast: Default::default(),
            opinions: vec![vec![Opinion::Unknown; count]; count],
            links: vec![Links::default(); count],
            leader: None,
            leaderless: None,
            read: 0,
            packets: VecDeque::new(),
        };
        game.note(What::Begin { r#do: "begin" }, None);
        Ok(game)
    }

    /// Returns the same run from its start, which will repeat all actions at their times.
    ///
    /// # Errors
    /// None that [`new`](Self::new) did not have.
    pub fn again(&self) -> Result<Self> {
        let script = self.history.iter().chain(&self.script).cloned().collect();
        let replay_end = self.replay_end.or(Some(self.now()));
        Ok(Self { script, replay_end, ..Self::new(self.first_setup.clone())? })
    }

    /// Returns the virtual time in milliseconds.
    pub fn now(&self) -> u64 {
        u64::try_from(self.cluster.now().as_millis()).unwrap_or(u64::MAX)
    }

    /// Advances the time by one step, and returns what the nodes have heard meanwhile.
    pub fn tick(&mut self) -> Vec<Seen> {
        while self.script.front().is_some_and(|(at, _)| *at <= self.now()) {
            if let Some((_, action)) = self.script.pop_front() {
                // It succeeded at the same state before.
                let _ = self.apply(&action);
            }
        }
        self.cluster.advance(TICK);
        if self.script.is_empty() && self.replay_end.is_some_and(|end| end <= self.now()) {
            self.replay_end = None;
        }
        let (news, read) = self.cluster.news(self.read);
        let news: Vec<_> = news.cloned().collect();
        self.read = read;
        for seen in &news {
            self.record_event(seen);
            self.record_receipt(seen);
        }
        self.observe();
        news
    }

    /// Does something to the cluster. A replay ends, because its actions no longer fit.
    ///
    /// # Errors
    /// `unknown_node`; `closed` if the node does not run; `invalid_config`. Nothing has changed.
    pub fn act(&mut self, action: &Action) -> Result<()> {
        self.apply(action)?;
        self.script.clear();
        self.replay_end = None;
        Ok(())
    }

    fn apply(&mut self, action: &Action) -> Result<()> {
        let cluster = &mut self.cluster;
        let mut spread = None;
        match action {
            Action::Kill { node } => {
                check_running(cluster, node)?;
                cluster.crash(node)?;
                self.forget_process(node);
            }
            Action::Start { node } => {
                if cluster.is_running(node)? {
                    return Err(refused(format!("{node} runs already")));
                }
                cluster.restart(node, None)?;
                self.forget_process(node);
                let number = self.number(node);
                // The new process finds the network as it was.
                self.cluster.unplug(node, self.unplugged.contains(&number))?;
            }
            Action::Pause { node } => {
                cluster.pause(node, ENDLESS_PAUSE)?;
                self.paused.insert(self.number(node));
            }
            Action::Resume { node } => {
                cluster.resume(node)?;
                self.paused.remove(&self.number(node));
            }
            Action::Unplug { node } => {
                cluster.unplug(node, true)?;
                self.unplugged.insert(self.number(node));
            }
            Action::Plug { node } => {
                cluster.unplug(node, false)?;
                self.unplugged.remove(&self.number(node));
            }
            Action::Leave { node } => {
                cluster.leave(node)?;
                self.left.insert(self.number(node));
            }
            Action::Broadcast { node } => spread = Some(self.broadcast(node)?),
            Action::Split { nodes } => self.split(nodes)?,
            Action::Heal {} => {
                cluster.heal();
                self.island.clear();
            }
            Action::Loss { percent } => {
                let changed = Setup { loss: *percent, ..self.setup.clone() };
                changed.check()?;
                cluster.set_loss(u64::from(*percent) * 10, u64::from(*percent) * 10)?;
                self.setup = changed;
            }
            Action::Latency { millis } => {
                let changed = Setup { latency: *millis, ..self.setup.clone() };
                changed.check()?;
                let (least, most) = changed.delays();
                cluster.set_delay(least, most)?;
                self.setup = changed;
            }
        }
        for deed in &mut self.deeds {
            deed.is_open &= !deed.what.is_ended_by(action);
        }
        self.history.push((self.now(), action.clone()));
        self.note(What::Action(action.clone()), spread);
        // No tick follows while the clock is stopped.
        self.observe();
        Ok(())
    }

    fn broadcast(&mut self, node: &str) -> Result<Spread> {
        if self.paused.contains(&self.number(node)) {
            return Err(refused(format!("{node} is paused: resume it first")));
        }
        let sent = self.history.iter().filter(|(_, done)| matches!(done, Action::Broadcast { .. }));
        let text = format!("hello {}", sent.count() + 1);
        self.cluster.broadcast(node, text.as_bytes())?;
        self.last_broadcast = (text.clone(), BTreeSet::from([self.number(node)]));
        Ok(Spread { text, reached: BTreeSet::new(), last: 0 })
    }

    fn split(&mut self, nodes: &[String]) -> Result<()> {
        let count = usize::from(self.setup.nodes);
        let known = |node: &String| self.cluster.is_running(node).map(|_| self.number(node));
        let island: BTreeSet<_> = nodes.iter().map(known).collect::<Result<_>>()?;
        if island.is_empty() || island.len() == count {
            return Err(refused("a split needs nodes on both sides".to_owned()));
        }
        let side = |inside: bool| -> Vec<String> {
            let chosen = (0..count).filter(|number| island.contains(number) == inside);
            chosen.map(|number| self.cluster.name(number).to_owned()).collect()
        };
        let (left, right) = (side(true), side(false));
        self.cluster.heal();
        self.cluster.cut(&left, &right)?;
        self.island = island;
        Ok(())
    }

    /// Returns the number of a node that exists.
    fn number(&self, node: &str) -> usize {
        self.numbers.get(node).copied().unwrap_or(usize::MAX)
    }

    fn note(&mut self, what: What, spread: Option<Spread>) {
        let is_alike = |deed: &Incident| deed.what.is_election() == what.is_election();
        let most = if what.is_election() { MAX_ELECTIONS } else { MAX_ACTIONS };
        let is_full = self.deeds.iter().filter(|deed| is_alike(deed)).count() >= most;
        if self.deeds.pop_if(|last| what.continues(&last.what)).is_none()
            && is_full
            && let Some(oldest) = self.deeds.iter().position(is_alike)
        {
            self.deeds.remove(oldest);
        }
        self.deeds.push(Incident {
            at: self.now(),
            what,
            suspected: None,
            dead: None,
            known: None,
            spread,
            is_open: true,
        });
    }

    /// Forgets what a process knew that has ended.
    fn forget_process(&mut self, node: &str) {
        let number = self.number(node);
        self.paused.remove(&number);
        self.left.remove(&number);
        self.last_broadcast.1.remove(&number);
        if let Some(opinions) = self.opinions.get_mut(number) {
            opinions.fill(Opinion::Unknown);
        }
        if let Some(links) = self.links.get_mut(number) {
            *links = Links::default();
        }
    }

    /// Updates a node's opinions from one of its events, and the times of the last incident about
    /// that member.
    fn record_event(&mut self, seen: &Seen) {
        if let Some(links) = self.links.get_mut(seen.by) {
            links.note(&seen.event);
        }
        let Event::Status { node, status, .. } = &seen.event else { return };
        let of = self.number(&node.name);
        let opinion = match status {
            NodeStatus::Unknown => Opinion::Unknown,
            NodeStatus::Alive => Opinion::Alive,
            NodeStatus::Suspected => Opinion::Suspected,
            NodeStatus::Dead | NodeStatus::Left => Opinion::Gone,
        };
        let place = self.opinions.get_mut(seen.by).and_then(|own| own.get_mut(of));
        if let Some(place) = place {
            *place = opinion;
        }
        let passed = |deed: &Incident| self.now().saturating_sub(deed.at);
        let victim = |deed: &Incident| {
            matches!(&deed.what,
            What::Action(Action::Kill { node: name } | Action::Pause { node: name } | Action::Unplug { node: name })
            if **name == *node.name)
        };
        let Some(index) = self.deeds.iter().rposition(victim) else { return };
        let Some(passed) = self.deeds.get(index).map(passed) else { return };
        let Some(deed) = self.deeds.get_mut(index).filter(|deed| deed.is_open) else {
            return;
        };
        match opinion {
            Opinion::Suspected => deed.suspected = deed.suspected.or(Some(passed)),
            Opinion::Gone => deed.dead = deed.dead.or(Some(passed)),
            Opinion::Unknown | Opinion::Alive => {}
        }
    }

    /// Records that a node has received a broadcast.
    fn record_receipt(&mut self, seen: &Seen) {
        let Event::Broadcast { bytes, .. } = &seen.event else { return };
        let (text, receivers) = &mut self.last_broadcast;
        if *text.as_bytes() == **bytes {
            receivers.insert(seen.by);
        }
        let now = self.now();
        for Incident { at, spread, .. } in &mut self.deeds {
            if let Some(spread) = spread
                && *spread.text.as_bytes() == **bytes
                && spread.reached.insert(seen.by)
            {
                spread.last = now - *at;
            }
        }
    }

    /// Records a change of the leader, the incidents that all nodes now know of, and the last
    /// packets.
    fn observe(&mut self) {
        let now = self.now();
        self.witnesses = self.find_witnesses();
        let leader = self.cluster.leader().map(|name| self.number(name));
        if leader != self.leader {
            if let Some(number) = leader {
                let node = self.cluster.name(number).to_owned();
                let without = self.leaderless.take().map(|since| now - since);
                self.note(What::Elected { r#do: "elected", node, without }, None);
            } else {
                self.leaderless = Some(now);
            }
            self.leader = leader;
        }
        for index in 0..self.deeds.len() {
            let Some(deed) = self.deeds.get(index).filter(|deed| deed.is_open) else {
                continue;
            };
            if now > deed.at && self.is_known(&deed.what) {
                let passed = now - deed.at;
                if let Some(deed) = self.deeds.get_mut(index) {
                    deed.known = Some(passed);
                    deed.is_open = false;
                }
            }
        }
        for (from, to, _) in self.cluster.world().take_recorded() {
            if self.packets.len() >= MAX_PACKETS {
                self.packets.pop_front();
            }
            self.packets.push_back((now, from, to));
        }
    }

    /// Returns whether all reachable nodes have noticed an incident.
    fn is_known(&self, what: &What) -> bool {
        let all = |node: &String, wanted: Opinion| {
            let of = self.number(node);
            let mut others = self.witnesses.iter().filter(|by| **by != of).peekable();
            others.peek().is_some() && others.all(|by| self.opinion(*by, of) == wanted)
        };
        match what {
            What::Begin { .. } | What::Action(Action::Heal {}) => self.cluster.is_settled(),
            What::Action(
                Action::Kill { node }
                | Action::Pause { node }
                | Action::Unplug { node }
                | Action::Leave { node },
            ) => all(node, Opinion::Gone),
            What::Action(
                Action::Start { node } | Action::Resume { node } | Action::Plug { node },
            ) => all(node, Opinion::Alive),
            What::Action(
                Action::Broadcast { .. }
                | Action::Split { .. }
                | Action::Loss { .. }
                | Action::Latency { .. },
            )
            | What::Elected { .. } => false,
        }
    }

    fn find_witnesses(&self) -> Vec<usize> {
        let count = usize::from(self.setup.nodes);
        let is_cut_off =
            |number: &usize| self.paused.contains(number) || self.unplugged.contains(number);
        let runs =
            |number: &usize| self.cluster.is_running(self.cluster.name(*number)).unwrap_or(false);
        (0..count).filter(|number| !is_cut_off(number) && runs(number)).collect()
    }

    fn opinion(&self, by: usize, of: usize) -> Opinion {
        self.opinions.get(by).and_then(|own| own.get(of)).copied().unwrap_or(Opinion::Unknown)
    }

    /// Returns the one-way links that a node knows.
    pub fn links(&self, node: &str) -> Links {
        self.links.get(self.number(node)).cloned().unwrap_or_default()
    }

    /// Returns what the page draws.
    pub fn picture(&self) -> Picture {
        let count = usize::from(self.setup.nodes);
        let node = |number: usize| {
            let name = self.cluster.name(number);
            let runs = self.cluster.is_running(name).unwrap_or(false);
            let state = match (runs, self.paused.contains(&number)) {
                (false, _) => "ended",
                (true, true) => "paused",
                (true, false) => "running",
            };
            let mut seen = [0; 3];
            for by in self.witnesses.iter().filter(|by| **by != number) {
                match self.opinion(*by, number) {
                    Opinion::Unknown => {}
                    Opinion::Alive => seen[0] += 1,
                    Opinion::Suspected => seen[1] += 1,
                    Opinion::Gone => seen[2] += 1,
                }
            }
            Figure {
                name: name.to_owned(),
                state,
                has_left: !runs && self.left.contains(&number),
                unplugged: self.unplugged.contains(&number),
                island: self.island.contains(&number),
                has_broadcast: runs && self.last_broadcast.1.contains(&number),
                seen,
            }
        };
        Picture {
            now: self.now(),
            nodes: (0..count).map(node).collect(),
            leader: self.leader,
            replay_end: self.replay_end,
            deeds: self.deeds.iter().rev().cloned().collect(),
            packets: self.packets.iter().copied().collect(),
            setup: self.setup.clone(),
        }
    }
}

/// The true state of the cluster, which no node knows.
#[derive(Serialize)]
pub struct Picture {
    now: u64,
    nodes: Vec<Figure>,
    leader: Option<usize>,
    replay_end: Option<u64>,
    /// Newest first.
    deeds: Vec<Incident>,
    packets: Vec<(u64, usize, usize)>,
    setup: Setup,
}

/// One node in the picture.
#[derive(Serialize)]
struct Figure {
    name: String,
    state: &'static str,
    /// Whether it said that it leaves, before it ended.
    has_left: bool,
    unplugged: bool,
    island: bool,
    /// Whether its process has the last broadcast.
    has_broadcast: bool,
    /// Number of other nodes that consider it alive, suspected and gone.
    seen: [u16; 3],
}

fn check_running(cluster: &Cluster, node: &str) -> Result<()> {
    if cluster.is_running(node)? {
        return Ok(());
    }
    Err(Error::closed_because(format!("{node} does not run")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn setup() -> Setup {
        Setup { nodes: 5, voters: 3, seed: 7, loss: 10, latency: 2 }
    }

    fn run(game: &mut Game, millis: u64) {
        let end = game.now() + millis;
        while game.now() < end {
            game.tick();
        }
    }

    fn kill(node: &str) -> Action {
        Action::Kill { node: node.to_owned() }
    }

    #[test]
    fn the_same_seed_and_actions_give_the_same_run() {
        let mut game = Game::new(setup()).expect("a game");
        run(&mut game, 3000);
        game.act(&kill("n4")).expect("it runs");
        game.act(&Action::Loss { percent: 30 }).expect("a share");
        game.act(&Action::Broadcast { node: "n1".to_owned() }).expect("it runs");
        run(&mut game, 500);
        game.act(&Action::Split { nodes: vec!["n0".to_owned()] }).expect("two sides");
        run(&mut game, 4000);
        game.act(&Action::Heal {}).expect("always");
        run(&mut game, 1000);

        let mut again = game.again().expect("a game");
        assert_eq!((game.picture().setup.loss, again.picture().setup.loss), (30, 10));
        while again.now() < game.now() {
            assert_eq!(again.picture().replay_end, Some(game.now()));
            again.tick();
            // Looking does not change anything.
            let _ = (again.picture(), again.cluster.why("n1", "n4"));
        }
        assert_eq!(again.cluster.fingerprint(), game.cluster.fingerprint());
        assert_eq!(again.picture().replay_end, None);
        let mut other = Game::new(Setup { seed: 8, ..setup() }).expect("a game");
        run(&mut other, 1000);
        let mut same = Game::new(setup()).expect("a game");
        run(&mut same, 1000);
        assert_ne!(other.cluster.fingerprint(), same.cluster.fingerprint());
    }

    #[test]
    fn the_story_tells_how_fast_a_death_is_known() {
        let mut game = Game::new(Setup { loss: 0, ..setup() }).expect("a game");
        run(&mut game, 4000);
        let leader = game.cluster.leader().expect("a leader").to_owned();
        game.act(&kill(&leader)).expect("it runs");
        run(&mut game, 8000);
        let killed = |deed: &&Incident| matches!(deed.what, What::Action(Action::Kill { .. }));
        let deed = game.deeds.iter().find(killed).expect("it is told");
        let times = [deed.suspected, deed.dead, deed.known].map(|time| time.expect("a time"));
        assert!(times.is_sorted() && times[0] > 0 && times[2] < 3000, "{times:?}");
        let last = game.deeds.last().map(|deed| &deed.what);
        assert!(matches!(last, Some(What::Elected { without: Some(_), .. })), "{last:?}");
    }

    #[test]
    fn a_death_is_not_credited_to_an_earlier_pause() {
        let mut game = Game::new(Setup { loss: 0, ..setup() }).expect("a game");
        run(&mut game, 4000);
        let (node, pause) = (|| "n4".to_owned(), game.deeds.len());
        for action in [Action::Pause { node: node() }, Action::Resume { node: node() }, kill("n4")]
        {
            game.act(&action).expect("it is possible");
            run(&mut game, 100);
        }
        run(&mut game, 8000);
        let (paused, killed) = (&game.deeds[pause], &game.deeds[pause + 2]);
        assert_eq!((paused.dead, paused.known), (None, None));
        assert!(killed.known.is_some());
    }

    #[test]
    fn each_broadcast_counts_its_own_receivers() {
        let mut game = Game::new(Setup { loss: 0, ..setup() }).expect("a game");
        run(&mut game, 4000);
        let broadcast = Action::Broadcast { node: "n1".to_owned() };
        for action in [&broadcast, &kill("n4"), &broadcast] {
            game.act(action).expect("it runs");
            run(&mut game, 2000);
        }
        let spreads = game.deeds.iter().filter_map(|deed| deed.spread.as_ref());
        let reached: Vec<_> =
            spreads.map(|spread| Vec::from_iter(spread.reached.clone())).collect();
        assert_eq!(reached, [vec![0, 2, 3, 4], vec![0, 2, 3]]);
    }

    #[test]
    fn neither_a_slider_nor_elections_displace_the_actions() {
        let mut game = Game::new(Setup { loss: 0, ..setup() }).expect("a game");
        run(&mut game, 4000);
        game.act(&kill("n4")).expect("it runs");
        for millis in 1..=200 {
            game.act(&Action::Latency { millis }).expect("a latency");
        }
        for _ in 0..2000 {
            let elected = What::Elected { r#do: "elected", node: "n0".to_owned(), without: None };
            game.note(elected, None);
        }
        let deeds = game.picture().deeds;
        let actions = deeds.iter().filter_map(|deed| match &deed.what {
            What::Action(action) => Some(action.clone()),
            What::Begin { .. } | What::Elected { .. } => None,
        });
        assert_eq!(Vec::from_iter(actions), [Action::Latency { millis: 200 }, kill("n4")]);
        assert_eq!(deeds.len(), 3 + MAX_ELECTIONS);
        for _ in 0..MAX_ACTIONS {
            game.act(&Action::Heal {}).expect("always");
        }
        assert_eq!(game.picture().deeds.len(), MAX_ACTIONS + MAX_ELECTIONS);
    }

    #[test]
    fn a_killed_process_loses_the_lead_and_the_broadcast_without_a_tick() {
        let mut game = Game::new(Setup { loss: 0, ..setup() }).expect("a game");
        run(&mut game, 4000);
        let node = game.cluster.leader().expect("a leader").to_owned();
        game.act(&Action::Broadcast { node: node.clone() }).expect("it runs");
        run(&mut game, 2000);
        let marks =
            |game: &Game| game.picture().nodes.iter().filter(|node| node.has_broadcast).count();
        assert_eq!(marks(&game), 5);
        game.act(&kill(&node)).expect("it runs");
        assert_eq!(game.picture().leader, None);
        game.act(&Action::Start { node }).expect("it has exited");
        assert_eq!(marks(&game), 4);
    }

    #[test]
    fn a_refused_action_changes_nothing() {
        let mut game = Game::new(setup()).expect("a game");
        run(&mut game, 1000);
        game.act(&kill("n1")).expect("it runs");
        let node = || "n1".to_owned();
        let all = (0..5).map(|number| format!("n{number}")).collect();
        let (deeds, trace) = (game.deeds.len(), game.cluster.fingerprint());
        for (action, part) in [
            (kill("n1"), "does not run"),
            (kill("n9"), "none of the nodes"),
            (Action::Pause { node: node() }, "does not run"),
            (Action::Start { node: "n2".to_owned() }, "runs already"),
            (Action::Split { nodes: Vec::new() }, "both sides"),
            (Action::Split { nodes: all }, "both sides"),
            (Action::Loss { percent: 101 }, "from 0 to 100"),
            (Action::Latency { millis: 2000 }, "from 0 to 1000"),
        ] {
            let error = game.act(&action).expect_err("it is refused");
            assert!(error.message().contains(part), "{action:?}: {error}");
        }
        assert_eq!((game.deeds.len(), game.cluster.fingerprint()), (deeds, trace));
        let large = Setup { nodes: 301, ..setup() };
        assert!(Game::new(large).err().is_some_and(|error| error.message().contains("1 to 300")));
    }

    #[test]
    fn a_node_that_is_cut_off_stays_so_when_it_starts_again() {
        let mut game = Game::new(Setup { loss: 0, ..setup() }).expect("a game");
        run(&mut game, 1000);
        let node = || "n4".to_owned();
        for action in [Action::Unplug { node: node() }, kill("n4"), Action::Start { node: node() }]
        {
            game.act(&action).expect("it is possible");
        }
        run(&mut game, 5000);
        assert_eq!(game.cluster.healthy_nodes("n4").map(|nodes| nodes.len()), Ok(1));
        game.act(&Action::Plug { node: node() }).expect("always");
        run(&mut game, 20_000);
        assert_eq!(game.cluster.healthy_nodes("n4").map(|nodes| nodes.len()), Ok(5));
    }
}
