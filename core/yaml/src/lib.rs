//! YAML as Alertmanager reads and writes it: the YAML 1.1 of `gopkg.in/yaml.v2`.
//!
//! [`load()`] parses the first document into a tree, [`decode`] reads typed values from it and
//! collects errors, and [`emit`] writes a tree in the style of that library.
//!
//! This crate is an internal part of `campana-core`, which has the stable API.

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

pub mod decode;
pub mod emit;
pub mod load;
mod node;
pub mod scalar;
mod scan;

pub use self::{
    decode::{Abort, Cursor, Log, Problem, ProblemKind, SectionKey},
    emit::Out,
    load::load,
    node::{Form, Node, Scalar, Value},
};
