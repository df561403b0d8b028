//! Receivers that do not keep to their protocols, but work with Alertmanager.

mod http;
mod mail;
