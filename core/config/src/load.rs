//! Loads a configuration: decodes, parses and resolves it.

use alloc::{borrow::ToOwned as _, sync::Arc, vec::Vec};
use core::cell::RefCell;

use campana_base::hash::config_hash;
use campana_client::schema::{Context, Harm, join};
use campana_yaml::{Abort, Cursor, Log, Node, Problem};

use crate::{
    Config, ConfigError, LoadOptions, Origin, Warning,
    declarations::{EXTENSIONS, MAIN},
    documents::second_document,
    error::CONFIG_PROBLEMS_MAX,
    expand::{self, Expansion, References},
    extensions::{self, Origins, Texts},
    invisible,
    lint::{self, SettingsLinter, Severity},
    raw, resolve,
    secret_files::PathLocations,
    source::{self, decode, file_problem},
    walk::Schema,
};

/// Loads a configuration, which may be [joined](crate::join_extensions) with an extensions file.
/// One that [needs](Config::needs) files from disk is ready only after [`Config::complete`] has
/// been called.
///
/// # Errors
/// The input is too long, not UTF-8, not YAML, or fails validation; see [`ConfigError`].
pub fn load(text: &[u8], origin: &Origin<'_>, rules: &LoadOptions) -> Result<Config, ConfigError> {
    load_with(text, origin, rules, Expansion::Off, Warnings::Find)
}

/// Whether a load looks for warnings, which takes lints and sample renders.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Warnings {
    /// The load runs the lints and the sample renders.
    Find,
    /// Nobody would read them. The configuration stays incomplete.
    Skip,
}

/// Like [`load`], with a meaning for `${env:NAME}`.
pub fn load_with(
    text: &[u8],
    origin: &Origin<'_>,
    rules: &LoadOptions,
    expansion: Expansion<'_>,
    warnings: Warnings,
) -> Result<Config, ConfigError> {
    let error = |file: &str, text: &[u8], mut problems: Vec<Problem>| {
        let shown = problems.iter_mut().take(CONFIG_PROBLEMS_MAX);
        shown.for_each(|it| expand::explain(it, text, expansion));
        ConfigError { file: file.to_owned(), problems }
    };
    let texts = extensions::split(text).map_err(|it| error(origin.file, &[], [it].into()))?;
    // Earlier versions have accepted an empty file, and have recorded and reported it.
    let accepts_empty = warnings == Warnings::Skip
        || texts.extensions.as_ref().is_some_and(|(name, _)| name == extensions::SERVER_EXTENSIONS);
    let (schema, references) = (Schema::shared(), RefCell::default());
    let loader = Loader { texts, origin, rules, schema, references, accepts_empty };
    let has_references = memchr::memmem::find(text, expand::OPENING.as_bytes()).is_some();
    let read = loader.read_expanded(if has_references { expansion } else { Expansion::Off });
    let mut config = read.map_err(|mut problems| {
        let others: Vec<Problem> =
            problems.extract_if(.., source::take_extensions_file_tag).collect();
        match &loader.texts.extensions {
            Some((name, text)) if problems.is_empty() => error(name, text, others),
            _ => error(origin.file, loader.texts.main, problems),
        }
    })?;
    config.hash = config_hash(text);
    if warnings == Warnings::Skip {
        config.document = None;
        return Ok(config);
    }
    loader.inspect(&mut config, expansion, has_references);
    config.relocate_warnings();
    if config.needs().is_empty() { config.complete(&[]) } else { Ok(config) }
}

/// Creates the error for a configuration that is valid but cannot be used.
pub fn refuse(origin: &Origin<'_>, text: &str) -> ConfigError {
    ConfigError {
        file: origin.file.to_owned(),
        problems: Vec::from([file_problem(text.to_owned())]),
    }
}

struct Loader<'a> {
    texts: Texts<'a>,
    origin: &'a Origin<'a>,
    rules: &'a LoadOptions,
    schema: &'static Schema,
    references: RefCell<References>,
    /// Whether the extensions may be empty, because they do not come from a file.
    accepts_empty: bool,
}

impl Loader<'_> {
    /// Reads the files in the [two passes](expand) that references need.
    fn read_expanded(&self, expansion: Expansion<'_>) -> Result<Config, Vec<Problem>> {
        match expansion {
            Expansion::Off => return self.read(expansion),
            Expansion::Placeholders => {}
            // An unset variable or a misplaced reference explains the errors that follow from it.
            Expansion::Values(_) => {
                for (section, _, mut root, origins) in self.documents(None) {
                    self.prepare(&mut root, section, expansion).map_err(|mut all| {
                        extensions::relocate_all(&origins, &mut all);
                        all.into_iter().map(|it| in_file(section, it)).collect::<Vec<_>>()
                    })?;
                }
                self.references.take();
            }
        }
        let mut shown = self.read(Expansion::Placeholders)?;
        for printed in [&mut shown.original, &mut shown.extensions.original] {
            *printed = self.references.borrow().restore(printed).into();
        }
        if matches!(expansion, Expansion::Placeholders) {
            return Ok(shown);
        }
        let (read, references) = (self.read(expansion), self.references.take());
        let mut config = read.map_err(|mut problems| {
            problems.iter_mut().for_each(|it| references.conceal(it));
            problems
        })?;
        let warnings =
            config.warnings.iter_mut().chain(&mut config.untold).chain(&mut config.failures);
        warnings
            .filter(|it| !shown.warnings.contains(it))
            .for_each(|it| references.conceal(&mut it.0));
        config.original = shown.original;
        config.extensions.original = shown.extensions.original;
        config.expanded = references.values;
        Ok(config)
    }

    fn read(&self, expansion: Expansion<'_>) -> Result<Config, Vec<Problem>> {
        invisible::read(self.texts.main, |main| {
            let Some((name, bytes)) = &self.texts.extensions else {
                return self.parse(main, extensions::File::default(), expansion);
            };
            let prepare = |root: &mut Node| self.prepare(root, EXTENSIONS, expansion);
            let read = |bytes: &[u8]| extensions::read(name, bytes, self.rules.mode, prepare);
            let file = read(bytes)?;
            if !self.accepts_empty {
                file.check_not_empty().map_err(|problem| Vec::from([problem]))?;
            }
            // A name with an invisible character fails only when it is resolved.
            self.parse(main, file, expansion).map_err(|mut problems| {
                let mut own =
                    Vec::from_iter(problems.extract_if(.., source::take_extensions_file_tag));
                invisible::explain(&decode(bytes).unwrap_or_default(), &mut own, |text| {
                    let result =
                        read(text.as_bytes()).and_then(|it| self.parse(main, it, expansion));
                    result
                        .err()
                        .unwrap_or_default()
                        .extract_if(.., source::take_extensions_file_tag)
                        .collect()
                });
                problems.extend(own.into_iter().map(|it| in_file(EXTENSIONS, it)));
                problems
            })
        })
    }

    /// Rewrites the short forms and the references of a document.
    fn prepare(
        &self,
        root: &mut Node,
        section: &str,
        expansion: Expansion<'_>,
    ) -> Result<(), Vec<Problem>> {
        let (mut references, mut problems) = (self.references.borrow_mut(), Vec::new());
        self.schema.walk(root, section, &mut |place, node| match expansion {
            Expansion::Off => {}
            Expansion::Placeholders => references.put_placeholder(place, node),
            Expansion::Values(all) => {
                problems.extend(references.put_values(place, node, all).err())
            }
        });
        if problems.is_empty() { Ok(()) } else { Err(problems) }
    }

    /// Returns the files that are valid YAML: the top-level section, the directory, the content,
    /// and the origins of the receivers that were added to it. `main` is the main file, if it is
    /// parsed already.
    fn documents(
        &self,
        mut main: Option<Node>,
    ) -> impl Iterator<Item = (&'static str, &str, Node, Origins)> {
        let more = self.texts.extensions.as_ref().map(|(name, text)| {
            (EXTENSIONS, name.rsplit_once('/').map_or("", |(directory, _)| directory), *text)
        });
        let files = [(MAIN, self.origin.directory, self.texts.main)].into_iter().chain(more);
        files.filter_map(move |(section, directory, text)| {
            let mut root =
                main.take().or_else(|| campana_yaml::load(&decode(text).ok()?).ok()?)?;
            let origins = match section {
                EXTENSIONS => extensions::rewrite_channels(&mut root).ok()?,
                _ => Origins::default(),
            };
            Some((section, directory, root, origins))
        })
    }

    /// Lints the configuration, and notes where it names files.
    fn inspect(&self, config: &mut Config, expansion: Expansion<'_>, has_references: bool) {
        let (mut found, mut paths) = (lint::resolved(config), PathLocations::new());
        // The lints read a file as it is written, and the document has what was added to it.
        let is_as_written = !has_references && !config.extensions.has_receivers();
        let main = config.document.take_if(|_| is_as_written).map(Arc::unwrap_or_clone);
        let mut returned = None;
        let linter =
            SettingsLinter { config, schema: self.schema, mode: self.rules.mode, expansion };
        for (section, directory, mut root, _) in self.documents(main) {
            self.schema.walk(&mut root, section, &mut |place, node| {
                let new = linter.check(place, node).into_iter();
                found.extend(new.map(|(severity, it)| (severity, in_file(section, it))));
                let path = node.text().filter(|_| place.type_name == "path");
                // Some paths start at the working directory.
                for path in path.iter().flat_map(|it| [join("", it), join(directory, it)]) {
                    paths.entry(path).or_insert_with(|| in_file(section, place.problem("")));
                }
            });
            returned = returned.or((is_as_written && section == MAIN).then_some(root));
        }
        config.document = config.document.take().or(returned.map(Arc::new));
        let main = decode(self.texts.main).unwrap_or_default();
        let ignored = second_document(&main, "a second YAML document is ignored");
        for (severity, problem) in found.into_iter().chain(ignored.map(|it| (Severity::Strict, it)))
        {
            if severity == Severity::Failure {
                config.failures.push(Warning(problem.clone()));
            }
            if severity != Severity::Advice {
                config.untold.push(Warning(problem.clone()));
            }
            config.lints.push(Warning(problem));
        }
        config.path_locations = Arc::new(paths);
    }

    fn parse(
        &self,
        text: &str,
        mut extensions: extensions::File,
        expansion: Expansion<'_>,
    ) -> Result<Config, Vec<Problem>> {
        let Self { origin, rules, .. } = self;
        let root = campana_yaml::load(text).map_err(|problem| Vec::from([problem]))?;
        let mut root = root.filter(|root| !root.is_null()).ok_or_else(|| {
            let hint = "add at least `route: {receiver: NAME}` and that receiver";
            Vec::from([file_problem(alloc::format!("no route provided in config; {hint}"))])
        })?;
        if let Some(problem) = extensions::misplaced(&root) {
            return Err([problem].into());
        }
        self.prepare(&mut root, MAIN, expansion)?;
        let log = Log::default();
        let context = Context::new(rules.mode, origin.directory);
        let at = Cursor::root(&root, &log);
        let mut file = raw::read(&at, &context).map_err(|Abort(problem)| Vec::from([*problem]))?;
        let mut problems = log.into_inner();
        if !problems.is_empty() {
            problems.iter_mut().for_each(|problem| extensions::redirect_section(&root, problem));
            return Err(problems);
        }
        extensions.compare(&root);
        let mut config =
            resolve::resolve(&mut file, &mut extensions, rules, context.warnings(Harm::Unclear))?;
        extensions.warn_of_shifts(&config);
        config.untold = context.warnings(Harm::MissesNotifications);
        config.warnings.append(&mut extensions.warnings);
        config.untold.append(&mut extensions.missed);
        config.failures = context.warnings(Harm::FailsCheck);
        config.failures.append(&mut extensions.failures);
        extensions
            .document
            .inspect(|it| extensions::graft(&mut root, it, |name| config.receiver(name).is_some()));
        config.document = Some(Arc::new(root));
        Ok(config)
    }
}

/// Assigns a problem to the file with this top-level section.
fn in_file(section: &str, mut problem: Problem) -> Problem {
    if section == EXTENSIONS {
        source::tag_as_extensions_file(&mut problem.line);
    }
    problem
}
