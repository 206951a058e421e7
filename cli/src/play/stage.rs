//! The thread on which a simulated cluster runs. It lets the time pass, and answers questions in
//! between.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use seafoam::{Error, Event, Result};
use serde::Serialize;
use tokio::sync::mpsc as feeds;

use super::game::{Game, Picture, TICK};
use super::setup::{Control, MAX_SPEED, Setup, Wish, refused};

/// Pause between two advances of the time, and the longest work without answering a question.
const FRAME: Duration = Duration::from_millis(5);
const SLICE: Duration = Duration::from_millis(20);
/// Time for the next question. A request asks several, and a single step of a large cluster can take long.
const FOLLOW_UP: Duration = Duration::from_millis(1);
/// Pause while the time stands still.
const IDLE: Duration = Duration::from_secs(3600);
/// Maximum time that a page can skip.
const MAX_SKIP_MILLIS: u32 = 60_000;
/// Number of events that may wait for one page.
const FEED_CAPACITY: usize = 65_536;

/// An event and its time, in milliseconds since the epoch.
pub type TimedEvent = (Arc<Event>, u64);

type Question = Box<dyn FnOnce(&mut Player) + Send>;

/// A handle to the thread of the simulation.
#[derive(Clone)]
pub struct Stage(mpsc::Sender<Question>);

impl Stage {
    /// Starts a cluster and its thread, which ends with the last copy of this value.
    ///
    /// # Errors
    /// `invalid_config`; `busy` if the system refuses a thread.
    pub fn start(setup: Setup, speed: f64) -> Result<Self> {
        let (send, questions) = mpsc::channel::<Question>();
        setup.check()?; // here, because the thread has nobody to tell
        let run = move || {
            if let Ok(game) = Game::new(setup) {
                let clock = (Instant::now(), Duration::ZERO);
                let run = UNIX_EPOCH.elapsed().map_or(0, |time| time.as_millis() as u64);
                let last_speed = if speed > 0.0 { speed } else { 1.0 };
                Player { game, run, speed, last_speed, clock, feeds: Vec::new() }.play(&questions);
            }
        };
        let thread = thread::Builder::new().name("seafoam-play".to_owned()).spawn(run);
        let no_thread = |error| Error::busy(format!("no thread: {error}"));
        thread.map(|_| Self(send)).map_err(no_thread)
    }

    /// Asks the thread and waits for its answer, which follows the present step of the simulation.
    ///
    /// # Errors
    /// `closed` if the simulation has failed.
    pub fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&mut Player) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (answer, answered) = mpsc::sync_channel(1);
        let asked = self.0.send(Box::new(move |player| {
            let _ = answer.send(question(player));
        }));
        let failed = || Error::closed_because("the simulation has failed");
        asked.map_err(|_| failed())?;
        answered.recv().map_err(|_| failed())?
    }
}

/// Lets the time of a game pass.
pub struct Player {
    pub game: Game,
    /// Identifies this run. It counts up from the time of the start, so a page also notices a restart of the command.
    run: u64,
    /// Virtual seconds in a second.
    speed: f64,
    /// The last speed above 0, with which a stopped clock continues.
    last_speed: f64,
    /// A moment, and the virtual time at that moment.
    clock: (Instant, Duration),
    /// Pages, each with the number of the node whose events it gets.
    feeds: Vec<(usize, feeds::Sender<TimedEvent>)>,
}

/// What the page draws, with the state of the time.
#[derive(Serialize)]
struct Frame {
    run: u64,
    speed: f64,
    last_speed: f64,
    /// Wall clock of the simulated hosts.
    wall: u64,
    #[serde(flatten)]
    picture: Picture,
}

impl Player {
    fn play(mut self, questions: &mpsc::Receiver<Question>) {
        loop {
            let pause = if self.speed > 0.0 { FRAME } else { IDLE };
            match questions.recv_timeout(pause) {
                Ok(question) => {
                    question(&mut self);
                    let began = Instant::now();
                    while began.elapsed() < SLICE
                        && let Ok(question) = questions.recv_timeout(FOLLOW_UP)
                    {
                        question(&mut self);
                    }
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
            self.advance();
        }
    }

    fn reset_clock(&mut self) {
        self.clock = (Instant::now(), self.game.cluster.now());
    }

    /// Advances to the time that the speed demands. If the machine is too slow, time passes more
    /// slowly.
    fn advance(&mut self) {
        let began = Instant::now();
        let due = self.clock.1 + (began - self.clock.0).mul_f64(self.speed);
        while self.game.cluster.now() + TICK <= due {
            self.tick();
            if began.elapsed() > SLICE {
                self.reset_clock();
                return;
            }
        }
    }

    fn tick(&mut self) {
        let news = self.game.tick();
        if self.feeds.is_empty() {
            return;
        }
        let wall = self.game.cluster.world().wall_millis();
        for seen in news {
            let of_node = self.feeds.iter().filter(|(by, _)| *by == seen.by);
            let event = Arc::new(seen.event);
            for (_, feed) in of_node {
                let _ = feed.try_send((Arc::clone(&event), wall)); // a page that has gone
            }
        }
        let game = &self.game;
        let runs = |number: usize| game.cluster.is_running(game.cluster.name(number));
        self.feeds.retain(|(by, feed)| !feed.is_closed() && runs(*by).unwrap_or(false));
    }

    /// Returns all later events of a node, until its process ends.
    pub fn follow(&mut self, node: usize) -> feeds::Receiver<TimedEvent> {
        let (send, receive) = feeds::channel(FEED_CAPACITY);
        self.feeds.push((node, send));
        receive
    }

    /// Does what a page asks for.
    ///
    /// # Errors
    /// Says what is accepted. Nothing has changed.
    pub fn fulfil(&mut self, wish: &Wish) -> Result<()> {
        match wish {
            Wish::Action(action) => self.game.act(action),
            Wish::Control(Control::New { setup }) => {
                Game::new(setup.clone()).map(|game| self.begin(game))
            }
            Wish::Control(Control::Replay {}) => self.game.again().map(|game| self.begin(game)),
            Wish::Control(Control::Speed { factor }) => {
                if !(0.0..=MAX_SPEED).contains(factor) {
                    let text = format!(
                        "speed = {factor} is refused: it takes a number from 0 to {MAX_SPEED}"
                    );
                    return Err(refused(text));
                }
                self.speed = *factor;
                if *factor > 0.0 {
                    self.last_speed = *factor;
                }
                self.reset_clock();
                Ok(())
            }
            Wish::Control(Control::Skip { millis }) => {
                if *millis > MAX_SKIP_MILLIS {
                    return Err(refused(format!(
                        "at most {MAX_SKIP_MILLIS} ms are skipped at once"
                    )));
                }
                let end = self.game.cluster.now() + Duration::from_millis((*millis).into());
                while self.game.cluster.now() + TICK <= end {
                    self.tick();
                }
                self.reset_clock();
                Ok(())
            }
        }
    }

    fn begin(&mut self, game: Game) {
        self.game = game;
        self.run += 1;
        self.clock = (Instant::now(), Duration::ZERO);
        self.feeds.clear(); // ends the streams, so that the pages begin again too
    }

    /// Returns the picture as JSON.
    pub fn frame(&mut self) -> String {
        let wall = self.game.cluster.world().wall_millis();
        let picture = self.game.picture();
        let Self { run, speed, last_speed, .. } = *self;
        let frame = Frame { run, speed, last_speed, wall, picture };
        serde_json::to_string(&frame).unwrap_or_default()
    }
}
