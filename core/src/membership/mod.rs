//! The first layer: what the application sees of the members, and their keys.

pub(crate) mod about;
pub(crate) mod keyring;
pub(crate) mod links;
pub(crate) mod view;
