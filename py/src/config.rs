//! Converts Python values to the text that the configuration table of the engine parses.

use std::borrow::Cow;
use std::collections::BTreeMap;

use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{
    PyBool, PyByteArray, PyBytes, PyDict, PyInt, PyMapping, PyMemoryView, PyString, PyTuple,
};
use seafoam::api::config::find;
use seafoam::api::text::shown;
use seafoam::api::value::{Accepts, Setting};
use seafoam::{CONFIG_KEYS, Config, Settings, limits};

use crate::arguments::{Payload, TagValue, TagsArgument};
use crate::error::{raise, refused};
use crate::pending::timedelta_seconds;
use crate::record::record;

/// The only key whose value can be bytes.
const META: &str = "meta";

record! {
    /// A configuration key.
    ConfigKey(&'static seafoam::ConfigKey) |this| {
        /// Name of the keyword argument, and of the key for `get` and `set`.
        name: &'static str = this.name;
        /// Name of its environment variable.
        environment: &'static str = this.environment;
        /// Default value as text. Empty if there is none.
        default: &'static str = this.default;
        /// Description of the accepted values.
        accepts: String = this.accepts.to_string();
        /// Type of the matching Python values: int, bool, text, ip, rule, texts, ints, map, word or
        /// path.
        shape: &'static str = shape(&this.accepts);
        /// Whether the key can be changed while the cluster runs.
        live: bool = this.live;
        /// Whether the value is secret and never shown.
        secret: bool = this.secret;
        /// Description of the key.
        doc: &'static str = this.doc;
    }
}

impl PartialEq for ConfigKey {
    fn eq(&self, other: &Self) -> bool {
        self.0.name == other.0.name
    }
}

/// Returns the type of the Python values that match a key best. Text is always accepted too.
const fn shape(accepts: &Accepts) -> &'static str {
    match accepts {
        Accepts::Range(..) | Accepts::Ports(_) => "int",
        Accepts::Bool => "bool",
        Accepts::Bytes(..) | Accepts::NodeName | Accepts::HostPort | Accepts::Endpoint => "text",
        Accepts::Ip | Accepts::MulticastIp => "ip",
        Accepts::Rule => "rule",
        Accepts::Hosts(_) | Accepts::Lighthouses(_) | Accepts::Keys | Accepts::Identities(_) => {
            "texts"
        }
        Accepts::Datacenters => "ints",
        Accepts::Tags(_) => "map",
        Accepts::OneOf(_) => "word",
        Accepts::Path => "path",
    }
}

/// Return all configuration keys, in the order of the documentation.
#[pyfunction]
pub(crate) fn config_keys(py: Python<'_>) -> PyResult<Bound<'_, PyTuple>> {
    PyTuple::new(py, CONFIG_KEYS.iter().map(ConfigKey))
}

/// Returns the value of every key as text.
pub(crate) fn texts(settings: &Settings) -> seafoam::Result<BTreeMap<&'static str, String>> {
    CONFIG_KEYS.iter().map(|key| Ok((key.name, settings.get(key.name)?))).collect()
}

/// Creates a configuration from keyword arguments. None means that an argument is not given.
pub(crate) fn config(given: Option<&Bound<'_, PyDict>>) -> PyResult<Config> {
    let mut config = Config::new();
    for (key, value) in given.into_iter().flatten() {
        let key = key.cast_into::<PyString>()?;
        let key = key.to_string_lossy();
        find(&key).map_err(raise)?; // an unknown key is an error even if its value is None
        if value.is_none() {
            continue;
        }
        if key == META {
            let bytes = bytes_of(META, &value).map_err(|_| wrong_meta(&value))?;
            if bytes.len() > limits::META_BYTES {
                let (length, most) = (bytes.len(), limits::META_BYTES);
                let text = format!("{META} of {length} bytes is refused: it takes up to {most}");
                return Err(refused(text));
            }
            config = config.meta(&*bytes);
            continue;
        }
        let text = text(&key, &value)?;
        config.set(&key, &text).map_err(raise)?;
    }
    Ok(config)
}

fn wrong_meta(value: &Bound<'_, PyAny>) -> PyErr {
    refused(format!("{META} takes bytes or text, not {}", value.get_type()))
}

/// Converts a value to text. Accepts text, integers, booleans, paths, IP addresses, mappings, and
/// iterables of these.
pub(crate) fn text(key: &str, value: &Bound<'_, PyAny>) -> PyResult<String> {
    if let Ok(map) = value.cast::<PyMapping>() {
        if find(key).is_ok_and(|key| key.secret) {
            return Err(refused(format!("{key} takes text, not a map")));
        }
        return pairs(key, map);
    }
    if let Some(word) = try_scalar_text(key, value)? {
        return Ok(word);
    }
    // Bytes are iterable too, but a list of their numbers is never what the program means.
    let is_bytes = value.is_instance_of::<PyBytes>()
        || value.is_instance_of::<PyByteArray>()
        || value.is_instance_of::<PyMemoryView>();
    let Some(given) = value.try_iter().ok().filter(|_| !is_bytes) else {
        return unsupported_value(key, value);
    };
    let mut items = Vec::new();
    for item in given {
        let item = item?;
        let item = try_scalar_text(key, &item)?.ok_or_else(|| unsupported_item(key, &item))?;
        if item.contains(',') {
            let text =
                format!("{key}: an item of the list contains a comma, which separates items");
            return Err(refused(text));
        }
        items.push(item);
    }
    Ok(items.join(","))
}

/// Converts a mapping to `k=v` pairs. Rejects names that contain `=` and names or values that
/// contain a comma, because these separate pairs.
fn pairs(key: &str, map: &Bound<'_, PyMapping>) -> PyResult<String> {
    let mut pairs = BTreeMap::new();
    for item in map.items()?.iter() {
        let (name, value): (Bound<'_, PyAny>, Bound<'_, PyAny>) = item.extract()?;
        let (name, value) = (scalar_text(key, &name)?, scalar_text(key, &value)?);
        if name.contains(['=', ',']) || value.contains(',') {
            // The name can reveal that the value is a secret.
            let pair = format!("{name}={value}");
            let text = format!("{key}: {} contains a separator (= or ,)", shown(&pair));
            return Err(refused(text));
        }
        pairs.insert(name, value);
    }
    Ok(pairs.render())
}

/// Converts a single value to text, and rejects a type that is not supported.
fn scalar_text(key: &str, value: &Bound<'_, PyAny>) -> PyResult<String> {
    try_scalar_text(key, value)?.map_or_else(|| unsupported_value(key, value), Ok)
}

/// Converts a single value to text. Returns `None` if its type is not supported.
fn try_scalar_text(key: &str, value: &Bound<'_, PyAny>) -> PyResult<Option<String>> {
    if let Ok(text) = value.cast::<PyString>() {
        return text
            .extract()
            .map(Some)
            .map_err(|_| refused(format!("{key} takes text that can be encoded as UTF-8")));
    }
    // Before `int`, of which `bool` is a subclass.
    if value.is_instance_of::<PyBool>() {
        return Ok(Some(value.is_truthy()?.to_string()));
    }
    if value.is_instance_of::<PyInt>() {
        // The text of an IntEnum member is its name, but the engine needs the number.
        return Ok(Some(value.call_method0("__index__")?.call_method0("__repr__")?.to_string()));
    }
    if let Some(count) = timedelta_in_unit_of(key, value) {
        return Ok(Some(count.to_string()));
    }
    if let Ok(path) = value.call_method0("__fspath__") {
        return path.extract().map(Some);
    }
    let is_ip = value.get_type().module()?.to_string_lossy() == "ipaddress";
    Ok(is_ip.then(|| value.to_string()))
}

/// Converts a `timedelta` to the unit in the name of a key. The engine rejects a fraction.
fn timedelta_in_unit_of(key: &str, value: &Bound<'_, PyAny>) -> Option<f64> {
    let unit_micros = match key.rsplit('_').next()? {
        "millis" => 1e3,
        "seconds" => 1e6,
        _ => return None,
    };
    Some((timedelta_seconds(value)? * 1e6).round() / unit_micros)
}

/// Returns the error for an invalid item of a list. It does not show the item, which may be an
/// encryption key.
fn unsupported_item(key: &str, item: &Bound<'_, PyAny>) -> PyErr {
    let is_host = find(key).is_ok_and(|key| matches!(key.accepts, Accepts::Hosts(_)));
    let example = if is_host { ", as \"127.0.0.1:9999\"" } else { "" };
    let class = item.get_type();
    let class = class.name().map_or_else(|_| "this".to_owned(), |name| name.to_string());
    refused(format!("an item of {key} is text or a whole number{example}, not {class}"))
}

fn unsupported_value<T>(key: &str, value: &Bound<'_, PyAny>) -> PyResult<T> {
    let text = format!(
        "{key} takes text, a whole number, a truth value, a path, a list or a map, not {}",
        value.get_type().name()?
    );
    Err(refused(text))
}

/// Tags of a node.
pub(crate) type Tags = BTreeMap<String, String>;

/// Converts the value of a tag. Besides text, it accepts what the keyword argument `tags` does.
pub(crate) fn tag_text(value: &TagValue<'_>) -> PyResult<String> {
    if value.is_instance_of::<PyString>() {
        return value.extract();
    }
    let text = || format!("a tag takes str or int, not {}", value.get_type());
    try_scalar_text("tags", value)?.ok_or_else(|| PyTypeError::new_err(text()))
}

/// Converts an argument to tags. None stands for no tags.
pub(crate) fn tags_of(given: Option<&TagsArgument<'_>>) -> PyResult<Tags> {
    let mut tags = Tags::new();
    if let Some(given) = given {
        for item in given.items()? {
            let (name, value) = item.extract()?;
            tags.insert(name, tag_text(&value)?);
        }
    }
    Ok(tags)
}

/// Returns the bytes of a payload or key. Accepts bytes-like objects, and text, which is encoded as
/// UTF-8. Only mutable objects are copied.
pub(crate) fn bytes_of<'a>(label: &str, value: &'a Payload<'_>) -> PyResult<Cow<'a, [u8]>> {
    if let Ok(bytes) = value.cast::<PyBytes>() {
        return Ok(bytes.as_bytes().into());
    }
    if let Ok(text) = value.cast::<PyString>() {
        return Ok(text.to_str()?.as_bytes().into());
    }
    if let Ok(bytes) = value.cast::<PyByteArray>() {
        return Ok(bytes.to_vec().into());
    }
    if value.is_instance_of::<PyMemoryView>() {
        return value.call_method0("tobytes")?.extract().map(Cow::Owned);
    }
    let class = value.get_type().name()?;
    Err(PyTypeError::new_err(format!("{label} takes bytes or str, not {class}")))
}
