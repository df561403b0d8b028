//! `--config.auto-reload`: asks the engine for a reload when the configuration files have changed.
//!
//! The content is polled, because Kubernetes updates a volume by swapping a symbolic link, which
//! file watches miss. The engine reads the files again, and logs the result.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher as _},
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

use campana_core::{cli::Settings, config::TemplateFile, engine::Input, event::Event};

use crate::{
    files,
    loading::{self, Texts},
    log::Log,
    memory,
    unwind::catch_panic,
};

/// How long changed files must stay the same, unless the interval is shorter. The first half of a
/// YAML file is often valid.
const SETTLE_TIME: Duration = Duration::from_secs(5);

/// The stack size of the thread, which is that of the main thread that parses the files at a start.
const STACK_BYTES: usize = 8 << 20;

/// Whether a signal or a client has requested a reload since the last poll.
static WAS_RELOADED: AtomicBool = AtomicBool::new(false);

/// Notes a reload that the watcher has not asked for, and whose files it may never see.
pub(crate) fn note_other_reload() {
    WAS_RELOADED.store(true, Relaxed);
}

/// Follows the configuration files.
#[derive(Debug)]
pub struct Watcher {
    settings: Arc<Settings>,
    /// The template patterns of the last main file that could be parsed.
    globs: Vec<String>,
    /// The files that were last acted on; `None` after a reload by other means.
    last: Option<Reading>,
    /// Why those cannot be loaded. The cause may be another file, such as a certificate that has
    /// not arrived yet, so they are tried again at each interval.
    error: Option<String>,
    /// The files that had content at the last reload.
    filled: BTreeSet<String>,
}

/// The result of one poll.
#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Unchanged,
    Reload,
    /// This file has become empty, as it is while a program writes it.
    Empty(String),
}

/// The state of the files at one time.
#[derive(Debug, PartialEq, Eq)]
struct Reading {
    /// A hash of the contents and of the read errors.
    digest: u64,
    /// Whether each file that would be valid without content has any.
    has_content: BTreeMap<String, bool>,
}

impl Reading {
    fn of(
        settings: &Settings,
        texts: Result<&Texts, &(String, String)>,
        templates: Result<&[TemplateFile], &String>,
    ) -> Self {
        let templates =
            templates.map(|all| Vec::from_iter(all.iter().map(|it| (&it.path, &it.text))));
        let mut hasher = DefaultHasher::new();
        (texts, &templates).hash(&mut hasher);
        let extensions = texts.ok().and_then(|it| it.extensions.as_ref());
        let extensions = settings.extensions_file().as_ref().zip(extensions);
        let all = templates.into_iter().flatten().chain(extensions);
        let has_content = all.map(|(path, text)| (path.clone(), !text.is_empty())).collect();
        Self { digest: hasher.finish(), has_content }
    }

    fn files(&self, has_content: bool) -> impl Iterator<Item = &String> {
        self.has_content.iter().filter(move |it| *it.1 == has_content).map(|it| it.0)
    }
}

impl Watcher {
    /// Begins with the files that the server has loaded at its start.
    pub(crate) fn new(
        settings: Arc<Settings>,
        texts: &Texts,
        globs: Vec<String>,
        templates: &[TemplateFile],
    ) -> Self {
        let last = Reading::of(&settings, Ok(texts), Ok(templates));
        let filled = last.files(true).cloned().collect();
        Self { settings, globs, last: Some(last), error: None, filled }
    }

    /// Starts the thread, if the flag is set. `push` passes an input to the event loop.
    ///
    /// # Errors
    /// The thread cannot be created.
    pub fn spawn(mut self, log: Log, push: impl Fn(Input) + Send + 'static) -> io::Result<()> {
        if !self.settings.config_auto_reload() {
            return Ok(());
        }
        let interval = *self.settings.config_auto_reload_interval();
        let watch = move || {
            memory::share_heap();
            loop {
                thread::sleep(interval);
                if WAS_RELOADED.swap(false, Relaxed) {
                    self.last = None;
                }
                match self.poll(|| thread::sleep(interval.min(SETTLE_TIME))) {
                    Outcome::Unchanged => {}
                    Outcome::Reload => push(Input::FilesChanged),
                    Outcome::Empty(file) => {
                        let warning = format!(
                            "{file} has become empty, so the files are not reloaded automatically; if \
                             that is intended, write a comment into it"
                        );
                        log.write(&Event::ConfigurationWarning { warning });
                    }
                }
            }
        };
        thread::Builder::new()
            .name("auto-reload".into())
            .stack_size(STACK_BYTES)
            .spawn(watch)
            .map(drop)
    }

    fn reading(&self, texts: Result<&Texts, &(String, String)>) -> Reading {
        Reading::of(&self.settings, texts, files::glob(&self.globs).as_deref())
    }

    /// Reads the files. A change counts if they are the same after `wait`.
    fn poll(&mut self, wait: impl Fn()) -> Outcome {
        let texts = Texts::read(&self.settings);
        if self.error.is_none() && self.last == Some(self.reading(texts.as_ref())) {
            return Outcome::Unchanged;
        }
        // The new main file may name other templates, which have to settle too.
        let parsed = texts.as_ref().map_err(|it| it.1.clone());
        let parsed = parsed.and_then(|it| catch_panic(|| it.parse(&self.settings)).flatten());
        parsed.iter().for_each(|it| self.globs.clone_from(&it.template_globs));
        let reading = self.reading(texts.as_ref());
        let has_changed = self.last.as_ref() != Some(&reading);
        if has_changed {
            wait();
            if self.reading(Texts::read(&self.settings).as_ref()) != reading {
                return Outcome::Unchanged;
            }
        }
        let complete = |it| catch_panic(|| loading::complete(it, &self.settings, |_| ())).flatten();
        let error = parsed.and_then(complete).err();
        if !has_changed && error == self.error {
            return Outcome::Unchanged;
        }
        // An empty extensions file is valid, but would remove all schedules and access rules.
        let emptied = reading.files(false).find(|it| self.filled.contains(*it)).cloned();
        if emptied.is_none() && error.is_none() {
            self.filled = reading.files(true).cloned().collect();
        }
        (self.last, self.error) = (Some(reading), error);
        emptied.map_or(Outcome::Reload, Outcome::Empty)
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, path::PathBuf};

    use campana_core::cli::Parsed;

    use super::{Outcome::*, *};

    const MAIN: &str = "route: {receiver: a}\nreceivers: [{name: a}]\n";

    struct Files(PathBuf, Watcher);

    impl Files {
        fn new(name: &str) -> Self {
            let root = std::env::temp_dir().join(format!("campana-{name}-{}", std::process::id()));
            fs::create_dir_all(&root).unwrap();
            fs::write(root.join("main"), MAIN).unwrap();
            fs::write(root.join("more"), "# nothing\n").unwrap();
            let words = [
                "campana".to_owned(),
                format!("--config.file={}/main", root.display()),
                format!("--config.extensions-file={}/more", root.display()),
            ];
            let Ok(Parsed::Run(settings)) = Settings::parse(&words, &mut files::read_text) else {
                panic!("the flags are valid")
            };
            let texts = Texts::read(&settings).unwrap();
            Self(root, Watcher::new(Arc::new(*settings), &texts, Vec::new(), &[]))
        }

        /// Writes a file, and returns the outcomes of the next two polls.
        fn write(&mut self, name: &str, text: &str) -> [Outcome; 2] {
            fs::write(self.0.join(name), text).unwrap();
            [(); 2].map(|()| self.1.poll(|| ()))
        }
    }

    impl Drop for Files {
        fn drop(&mut self) {
            fs::remove_dir_all(&self.0).unwrap();
        }
    }

    #[test]
    fn each_change_is_reported_once() {
        let mut files = Files::new("changes");
        assert_eq!(files.write("main", MAIN), [Unchanged, Unchanged]);
        assert_eq!(files.write("a.tmpl", "unused"), [Unchanged, Unchanged]);
        for (name, text) in [
            ("main", &*format!("{MAIN}templates: ['*.tmpl']")),
            ("a.tmpl", "edited"),
            ("b.tmpl", "{{ broken"),
            ("b.tmpl", "repaired"),
            ("more", "broken: ["),
            ("more", "heartbeats: []"),
        ] {
            assert_eq!(files.write(name, text), [Reload, Unchanged], "{name}: {text}");
        }
    }

    #[test]
    fn a_file_that_is_being_written_is_not_loaded() {
        let mut files = Files::new("writing");
        let path = files.0.join("more");
        assert_eq!(files.write("more", ""), [Empty(path.display().to_string()), Unchanged]);
        fs::write(&path, "heartbeats:\n").unwrap();
        let rest = || fs::write(&path, "heartbeats:\n- name: job\n").unwrap();
        assert_eq!(files.1.poll(rest), Unchanged);
        assert_eq!(files.1.poll(|| ()), Reload);
        // A file that was never filled holds nothing up.
        let main = format!("{MAIN}templates: ['*.tmpl']");
        for (name, text) in [("main", &*main), ("a.tmpl", ""), ("a.tmpl", "text")] {
            assert_eq!(files.write(name, text), [Reload, Unchanged], "{name}: {text}");
        }
        assert!(matches!(files.write("a.tmpl", ""), [Empty(_), Unchanged]));
    }

    #[test]
    fn a_failed_reload_is_repeated_when_the_missing_file_arrives() {
        let mut files = Files::new("missing");
        let rules = "access: {tokens: [{user: ci, token_file: token}], grants: [{users: [ci], may: [read]}]}";
        assert_eq!(files.write("more", rules), [Reload, Unchanged]);
        assert!(files.1.error.as_ref().is_some_and(|it| it.contains("/token")), "{:?}", files.1);
        assert_eq!(files.write("token", &"x".repeat(32)), [Reload, Unchanged]);
        assert_eq!(files.1.error, None);
    }
}
