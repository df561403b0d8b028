//! YAML as Alertmanager reads and writes it: the YAML 1.1 of `gopkg.in/yaml.v2`.
//!
//! [`load()`] parses the first document into a tree, [`decode`] reads typed values from it and
//! collects errors, and [`emit`] writes a tree in the style of that library.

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
