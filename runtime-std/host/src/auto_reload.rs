//! `--config.auto-reload`: asks the engine for a reload when the configuration files have changed.
//!
//! The content is polled, because Kubernetes updates a volume by swapping a symbolic link, which
//! file watches miss. The engine reads the files again, decides whether they need a manual reload,
//! and reports the result.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    io, mem,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

use campana_config::{TemplateFile, settings::Settings};
use campana_core::engine::Input;

use crate::{
    files,
    loading::{self, Texts},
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
    /// The number of polls in a row at which the files were still changing.
    unsettled_polls: u32,
}

/// The result of one poll.
#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Unchanged,
    Reload,
    /// This file has been changing for more than an interval.
    Unsettled(String),
}

/// A hash of each file, or of the error in its place.
#[derive(Debug, PartialEq, Eq)]
struct Reading(BTreeMap<String, u64>);

impl Reading {
    fn of(
        settings: &Settings,
        texts: Result<&Texts, &(String, String)>,
        templates: Result<&[TemplateFile], &String>,
    ) -> Self {
        let mut all = BTreeMap::new();
        let mut add = |name: &str, content: &[u8]| {
            all.insert(
                name.to_owned(),
                BuildHasherDefault::<DefaultHasher>::new().hash_one(content),
            );
        };
        match texts {
            Ok(Texts { main, extensions }) => {
                let names = [settings.config_file(), settings.extensions_file()];
                for (name, text) in names.into_iter().zip([main, extensions]) {
                    name.iter().zip(text).for_each(|(name, text)| add(name, text));
                }
            }
            Err((name, error)) => add(name, error.as_bytes()),
        }
        match templates {
            Ok(files) => files.iter().for_each(|it| add(&it.path, &it.text)),
            Err(error) => add("a template file", error.as_bytes()),
        }
        Self(all)
    }

    /// Returns a file that differs in another reading, or that only one of them has.
    fn changed_file<'a>(&'a self, other: &'a Self) -> Option<&'a String> {
        self.0.keys().chain(other.0.keys()).find(|it| self.0.get(*it) != other.0.get(*it))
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
        Self { settings, globs, last: Some(last), error: None, unsettled_polls: 0 }
    }

    /// Starts the thread, if the flag is set. `push` passes an input to the event loop.
    ///
    /// # Errors
    /// The thread cannot be created.
    pub fn spawn(mut self, push: impl Fn(Input) + Send + 'static) -> io::Result<()> {
        if !self.settings.config_auto_reload() {
            return Ok(());
        }
        let interval = *self.settings.config_auto_reload_interval();
        let watch = move || {
            memory::share_heap();
            loop {
                thread::sleep(interval);
                if WAS_RELOADED.swap(false, Relaxed) {
                    (self.last, self.unsettled_polls) = (None, 0);
                }
                match self.poll(|| thread::sleep(interval.min(SETTLE_TIME))) {
                    Outcome::Unchanged => {}
                    Outcome::Reload => push(Input::FilesChanged),
                    Outcome::Unsettled(file) => push(Input::FileUnsettled(file)),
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
        let unsettled_polls = mem::take(&mut self.unsettled_polls);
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
            let later = self.reading(Texts::read(&self.settings).as_ref());
            if let Some(file) = reading.changed_file(&later) {
                self.unsettled_polls = unsettled_polls.saturating_add(1);
                if self.unsettled_polls != 2 {
                    return Outcome::Unchanged;
                }
                // Only a reload ends the hold, even if the files settle with their old content.
                self.last = None;
                return Outcome::Unsettled(file.clone());
            }
        }
        let complete = |it| catch_panic(|| loading::complete(it, &self.settings, |_| ())).flatten();
        let error = parsed.and_then(complete).err();
        if !has_changed && error == self.error {
            return Outcome::Unchanged;
        }
        (self.last, self.error) = (Some(reading), error);
        Outcome::Reload
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, path::PathBuf};

    use campana_config::settings::Parsed;

    use super::{Outcome::*, *};

    const MAIN: &str = "route: {receiver: a}\nreceivers: [{name: a}]\n";

    struct Files(PathBuf, Watcher);

    impl Files {
        fn new(name: &str) -> Self {
            let root = std::env::temp_dir().join(format!("campana-{name}-{}", std::process::id()));
            fs::create_dir_all(&root).unwrap();
            fs::write(root.join("main"), MAIN).unwrap();
            fs::write(root.join("more"), "{}\n").unwrap();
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
        fs::write(&path, "heartbeats:\n").unwrap();
        let rest = || fs::write(&path, "heartbeats:\n- name: job\n").unwrap();
        assert_eq!(files.1.poll(rest), Unchanged);
        assert_eq!(files.1.poll(|| ()), Reload);
    }

    #[test]
    fn a_file_that_keeps_changing_is_reported_once_until_it_settles() {
        let mut files = Files::new("unsettled");
        let path = files.0.join("more");
        let outcomes = [1, 2, 3].map(|it| {
            fs::write(&path, format!("# {it}")).unwrap();
            files.1.poll(|| fs::write(&path, "# later").unwrap())
        });
        assert_eq!(outcomes, [Unchanged, Unsettled(path.display().to_string()), Unchanged]);
        assert_eq!(files.write("more", "{}\n"), [Reload, Unchanged]);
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
