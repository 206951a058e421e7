//! The words of the core as one object, so that the JavaScript side has no list of its own.

use napi_derive::napi;
use seafoam::api::value::Accepts;
use seafoam::{ALL_CONFIG_KEYS, AllStats, AnyEventKind, ConfigKey, EVENT_FIELDS, EventKind, batch};

use crate::error::{Failure, guard};

/// One key of the configuration.
#[napi(object)]
pub struct ConfigRow {
    pub name: String,
    pub environment: String,
    pub default: String,
    pub accepts: String,
    /// Its form, in the words of the manifest.
    pub shape: String,
    pub live: bool,
    pub secret: bool,
    pub doc: String,
}

impl From<&ConfigKey> for ConfigRow {
    fn from(key: &ConfigKey) -> Self {
        let shape = match key.accepts {
            Accepts::Range(..) | Accepts::Ports(_) => "integer",
            Accepts::Bool => "bool",
            Accepts::Hosts(_) | Accepts::Lighthouses(_) | Accepts::Keys => "list of text",
            Accepts::Datacenters => "list of integer",
            Accepts::Tags(_) => "map of text to text",
            Accepts::OneOf(_) if key.name == "defaults" => "text", // versions are no enum
            Accepts::OneOf(_) => "word",
            Accepts::Bytes(..)
            | Accepts::NodeName
            | Accepts::Ip
            | Accepts::MulticastIp
            | Accepts::HostPort
            | Accepts::Rule
            | Accepts::Path
            | Accepts::Endpoint => "text",
        };
        Self {
            name: key.name.to_owned(),
            environment: key.environment.to_owned(),
            default: key.default.to_owned(),
            accepts: key.accepts.to_string(),
            shape: shape.to_owned(),
            live: key.live,
            secret: key.secret,
            doc: key.doc.to_owned(),
        }
    }
}

/// One word of a vocabulary.
#[napi(object)]
pub struct WordRow {
    pub vocabulary: String,
    pub word: String,
    pub number: u32,
}

/// One field of a kind of event.
#[napi(object)]
pub struct FieldRow {
    pub name: String,
    pub shape: String,
}

/// One kind of event.
#[napi(object)]
pub struct EventRow {
    pub number: u32,
    pub word: String,
    pub fields: Vec<FieldRow>,
}

impl From<&(AnyEventKind, &[(&str, &str)])> for EventRow {
    fn from((kind, fields): &(AnyEventKind, &[(&str, &str)])) -> Self {
        let field = |(name, shape): &(&str, &str)| FieldRow {
            name: (*name).to_owned(),
            shape: (*shape).to_owned(),
        };
        Self {
            number: kind.number().into(),
            word: kind.word().to_owned(),
            fields: fields.iter().map(field).collect(),
        }
    }
}

macro_rules! vocabularies {
    ($($name:ident: $type:ident),* $(,)?) => {
        fn words() -> Vec<WordRow> {
            let mut rows = Vec::new();
            $(for value in seafoam::$type::ALL {
                rows.push(WordRow {
                    vocabulary: stringify!($name).to_owned(),
                    word: value.word().to_owned(),
                    number: u32::from(value.number()),
                });
            })*
            rows
        }
    };
}

vocabularies!(
    NodeStatus: NodeStatus,
    NodeRank: NodeRank,
    EventKind: AnyEventKind,
    ErrorCode: ErrorCode,
    LogLevel: LogLevel,
    ValidityState: ValidityState,
    ValidityBasis: ValidityBasis,
    TermQuality: TermQuality,
    LinkDirection: LinkDirection,
    Profile: Profile,
    LeaderScope: LeaderScope,
    Hint: Hint,
    JoinReason: JoinReason,
    MapEventKind: MapEventKind,
);

/// Everything that `lib/tables.js` needs to know.
#[napi(object)]
pub struct Tables {
    pub version: String,
    pub config: Vec<ConfigRow>,
    pub words: Vec<WordRow>,
    pub events: Vec<EventRow>,
    /// The kinds that a cluster emits. The others belong to groups.
    pub cluster_kinds: Vec<String>,
    /// Names in the order of `Cluster.stats()`.
    pub stats: Vec<String>,
    pub ping_no_data: f64,
    pub ping_timed_out: f64,
    pub datacenter_none: u32,
}

/// Which package this addon belongs to; `native.js` compares it before it calls anything else.
#[napi(object)]
pub struct Identity {
    pub version: String,
    /// Version of the layout of batches.
    pub layout: String,
}

#[napi]
pub fn identity() -> Identity {
    Identity { version: seafoam::VERSION.to_owned(), layout: batch::VERSION.to_string() }
}

#[napi]
pub fn tables() -> Tables {
    let stats = AllStats::ROWS.iter().map(|(name, ..)| (*name).to_owned());
    Tables {
        version: seafoam::VERSION.to_owned(),
        config: ALL_CONFIG_KEYS.iter().map(ConfigRow::from).collect(),
        words: words(),
        events: EVENT_FIELDS.iter().map(EventRow::from).collect(),
        cluster_kinds: EventKind::ALL.iter().map(|kind| kind.word().to_owned()).collect(),
        stats: stats.collect(),
        ping_no_data: seafoam::PING_NO_DATA,
        ping_timed_out: seafoam::PING_TIMED_OUT,
        datacenter_none: u32::from(seafoam::DATACENTER_NONE),
    }
}

/// What to say of a key that does not exist: the key that was probably meant, or all of them.
#[napi]
pub fn suggest_key(name: String) -> String {
    seafoam::api::config::suggest(&name)
}

#[napi]
pub fn set_language(language: String) {
    seafoam::set_language(&language);
}

#[napi]
pub fn local_ip() -> Result<Option<String>, Failure> {
    guard(|| Ok(seafoam::local_ip()?.map(|ip| ip.to_string())))
}

#[napi]
pub fn now_millis() -> f64 {
    seafoam::now_millis() as f64
}
