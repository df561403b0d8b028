//! The data directory: recovery of the last run's state, and the threads that write the journal.
//! The core makes all decisions; this module carries out its steps and outputs.

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io,
    os::unix::fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _, lchown},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, PoisonError,
        mpsc::{Receiver, Sender, channel},
    },
    thread,
    time::Duration,
};

use campana_base::event::{Event, Part};
use campana_config::{Config, DEMO_LABEL, settings::Settings};
use campana_core::engine::{Abandoned, Engine, Input, Start, unexported_pages};
use campana_storage::persist::{self, ACCESS_MARKER_FILE, Append, Recovery, Step};

use crate::{
    clock, files, history, log::Log, modes, pool::Pool, recovery, rollback, volume::Monitor,
};

/// The stack size of a thread that writes the journal.
const WRITER_STACK: usize = 128 << 10;

/// How long shutdown waits for obsolete files to be removed, and a reload for the access marker.
const FINISH_WAIT: Duration = Duration::from_secs(1);

/// Locks the data directory against other processes until it is dropped.
#[derive(Debug)]
pub struct Lock {
    _file: Option<File>,
}

/// A locked data directory with its recovered state, before any file has changed.
pub(crate) struct Opened {
    recovery: Recovery,
    abandoned: Vec<Abandoned>,
    lock: Lock,
}

/// Creates and locks the data directory, and recovers the state of the last run.
pub(crate) fn open(settings: &Settings, config: &Config) -> Result<Opened, Event> {
    let directory = settings.storage_path().trim_end_matches('/');
    create_directory(directory)?;
    let lock = lock(Path::new(directory)).map_err(failed)?;
    modes::tighten(Path::new(directory));
    let (recovery, abandoned) = recovery::recover(settings, Some(config)).map_err(failed)?;
    Ok(Opened { recovery, abandoned, lock })
}

impl Opened {
    /// Carries out the recovery, and gives its state to `start`. Call it when nothing else can
    /// prevent the start: a migration that fails while Alertmanager has the port must not count.
    pub(crate) fn commit(self, log: &Log, mut start: Start) -> Result<(Start, Lock), Event> {
        let Self { recovery: Recovery { mut saved, events, steps }, abandoned, lock } = self;
        let settings = &start.settings;
        let directory = Path::new(settings.storage_path().trim_end_matches('/'));
        events.iter().for_each(|event| log.write(event));
        for step in steps {
            apply_step(directory, &step).map_err(failed)?;
        }
        if settings.extensions_file().is_some() {
            mark_access_rules(directory, start.config.access_rules().is_some(), log);
        }
        if settings.config_file().is_some() || settings.extensions_file().is_some() {
            saved.alerts.retain(|alert| alert.labels.iter().all(|label| label != DEMO_LABEL));
        }
        match history::list(directory) {
            Ok(files) => saved.history = Some(files),
            Err(e) => log.write(&Event::HistoryNotWritten { err: e.to_string() }),
        }
        start.abandoned = abandoned;
        Ok((start.with_saved(saved), lock))
    }
}

/// Returns whether the data directory last ran with access rules, and their flag is missing.
pub(crate) fn lacks_access_rules(settings: &Settings) -> bool {
    let marker = Path::new(settings.storage_path()).join(ACCESS_MARKER_FILE);
    settings.extensions_file().is_none() && !matches!(fs::exists(marker), Ok(false))
}

/// Records whether the data directory runs with access rules. A failure does not stop the server.
fn mark_access_rules(directory: &Path, has_rules: bool, log: &Log) {
    let marker = directory.join(ACCESS_MARKER_FILE);
    let result = match (marker.exists(), has_rules) {
        (false, true) => files::save(&directory.to_string_lossy(), ACCESS_MARKER_FILE, &[]),
        (true, false) => {
            fs::remove_file(&marker).map_err(|e| format!("remove {}: {e}", marker.display()))
        }
        _ => Ok(()),
    };
    if let Err(err) = result {
        log.write(&Event::AccessMarkerFailed { err });
    }
}

/// Gives a new node the rotated refresh tokens of the last run, and enables saving later ones.
pub fn restore_tokens(node: &mut Engine, settings: &Settings) {
    match fs::read(Path::new(settings.storage_path()).join(persist::TOKENS_FILE)) {
        Ok(bytes) => node.persist_refresh_tokens(Ok(Some(&bytes))),
        Err(e) if e.kind() == io::ErrorKind::NotFound => node.persist_refresh_tokens(Ok(None)),
        Err(e) => node.persist_refresh_tokens(Err(e.to_string())),
    }
}

/// Exports the state in Alertmanager's format if the flags request it, and returns whether they do.
pub fn export(log: &Log, settings: &Settings) -> Result<bool, Event> {
    let Some(to) = settings.storage_export() else { return Ok(false) };
    let (Recovery { saved, events, .. }, _) = recovery::recover(settings, None).map_err(failed)?;
    events.iter().for_each(|event| log.write(event));
    let is_new = !Path::new(to).exists();
    create_directory(to)?;
    // After an export with sudo, Alertmanager could not write its state to root's directory.
    let model = if is_new { settings.storage_path() } else { to };
    let owner = fs::metadata(model).ok().filter(|_| rustix::process::geteuid().is_root());
    let hand_over = |path: &Path| {
        let result = owner.as_ref().map(|it| lchown(path, Some(it.uid()), Some(it.gid())));
        result.transpose().map_err(|e| failed(format!("chown {}: {e}", path.display())))
    };
    if is_new {
        hand_over(Path::new(to))?;
    }
    let save = |name: &str, bytes: &[u8]| {
        files::save(to, name, bytes).map_err(failed)?;
        hand_over(&Path::new(to).join(name))
    };
    for (part, name, entries, bytes) in persist::export(&saved, *settings.data_retention()) {
        // Alertmanager may have run on an earlier export, and have newer state than campana.
        if let Some(old) = fs::read(Path::new(to).join(name)).ok().filter(|it| *it != bytes) {
            save(&format!("{name}.replaced"), &old)?;
        }
        save(name, &bytes)?;
        log.write(&Event::Exported { part, file: format!("{to}/{name}"), entries });
    }
    unexported_pages(saved, clock::wall()).iter().for_each(|event| log.write(event));
    Ok(true)
}

fn create_directory(path: &str) -> Result<(), Event> {
    modes::create_directory(Path::new(path)).map_err(|e| failed(format!("create {path}: {e}")))
}

fn failed(err: String) -> Event {
    Event::RestoreFailed { part: Part::Journal, err }
}

fn lock(directory: &Path) -> Result<Lock, String> {
    let file = File::open(directory).map_err(|e| format!("open {}: {e}", directory.display()))?;
    match file.try_lock() {
        Ok(()) => Ok(Lock { _file: Some(file) }),
        Err(TryLockError::WouldBlock) => Err(format!(
            "{}: another process uses this data directory; stop it, or set a different \
             --storage.path",
            directory.display()
        )),
        // Some file systems have no locks.
        Err(TryLockError::Error(_)) => Ok(Lock { _file: None }),
    }
}

fn apply_step(directory: &Path, step: &Step) -> Result<(), String> {
    let save = |name: &str, bytes: &[u8]| files::save(&directory.to_string_lossy(), name, bytes);
    match step {
        Step::Copy { from, to } => recovery::copy(directory, from, to),
        Step::Write(file) => save(&file.name, &file.bytes),
        Step::Remove(name) => remove(directory, name).map_err(|e| format!("remove {name}: {e}")),
    }
}

fn remove(directory: &Path, name: &str) -> io::Result<()> {
    match fs::remove_file(directory.join(name)) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Writes the journal in submission order.
///
/// Two threads alternate: while one waits for an fsync, the other writes the next append.
pub struct Writer {
    threads: Pool,
    jobs: Sender<Job>,
    shared: Arc<Shared>,
    rollback: Arc<rollback::Updater>,
}

enum Job {
    Append(Append),
    Remove(String),
    /// Record whether there are access rules.
    MarkAccessRules(bool, Log),
    /// Signal when all earlier writes and removals are done.
    Finish(Sender<()>),
}

struct Shared {
    journal: Mutex<Journal>,
    volume: Arc<Monitor>,
    done: Box<dyn Fn(Input) + Send + Sync>,
}

struct Journal {
    directory: PathBuf,
    open: Option<(String, Arc<File>)>,
    /// The last file on which a write failed, and why.
    failed: Option<(String, String)>,
    /// Only the thread that holds the journal lock takes the next job, which preserves their order.
    jobs: Receiver<Job>,
}

impl Writer {
    /// Starts the first thread. `done` receives the result of each append.
    pub fn start(
        directory: &str,
        done: impl Fn(Input) + Send + Sync + 'static,
    ) -> io::Result<Self> {
        let (sender, jobs) = channel();
        let journal = Mutex::new(Journal {
            directory: PathBuf::from(directory),
            open: None,
            failed: None,
            jobs,
        });
        let shared = Arc::new(Shared {
            journal,
            volume: Arc::new(Monitor::new(directory)),
            done: Box::new(done),
        });
        let threads = Pool::new("campana-journal", 2, WRITER_STACK)?;
        let rollback = Arc::new(rollback::Updater::new(directory));
        Ok(Self { threads, jobs: sender, shared, rollback })
    }

    pub(crate) fn rollback(&self) -> &Arc<rollback::Updater> {
        &self.rollback
    }

    pub(crate) fn volume(&self) -> &Arc<Monitor> {
        &self.shared.volume
    }

    /// Queues an append.
    pub fn append(&self, append: Append) {
        self.put(Job::Append(append));
    }

    /// Queues the removal of a file.
    pub fn remove(&self, name: String) {
        self.put(Job::Remove(name));
    }

    /// Records whether there are access rules, and waits as [`finish`](Self::finish) does.
    pub(crate) fn mark_access_rules(&self, has_rules: bool, log: Log) {
        self.put(Job::MarkAccessRules(has_rules, log));
        self.finish();
    }

    /// Waits until all queued writes and removals are done, with a timeout in case the disk hangs.
    pub fn finish(&self) {
        let (sender, done) = channel();
        self.put(Job::Finish(sender));
        done.recv_timeout(FINISH_WAIT).ok();
    }

    fn put(&self, job: Job) {
        self.jobs.send(job).expect("the writer also owns the receiver");
        let shared = self.shared.clone();
        self.threads.run(move || shared.do_next());
    }
}

impl Shared {
    fn do_next(&self) {
        let mut journal = self.journal.lock().unwrap_or_else(PoisonError::into_inner);
        match journal.jobs.try_recv().expect("there is a job for each call") {
            Job::Append(append) => {
                let written = journal.write(&append);
                drop(journal);
                let result =
                    written.and_then(|file| if append.sync { file.sync_data() } else { Ok(()) });
                let result = result.map_err(|e| format!("write {}: {e}", append.file));
                self.volume.on_written(append.bytes.len(), result.is_ok());
                (self.done)(Input::Appended(append.id, result));
            }
            Job::Finish(sender) => drop(sender.send(())),
            Job::MarkAccessRules(has_rules, log) => {
                mark_access_rules(&journal.directory, has_rules, &log);
            }
            Job::Remove(name) => journal.remove(&name, self.volume.clone()),
        }
    }
}

impl Journal {
    /// Removes a file without delaying appends: it is unlinked immediately, and its blocks,
    /// possibly hundreds of megabytes, are freed when it is last closed.
    fn remove(&mut self, name: &str, volume: Arc<Monitor>) {
        let file = match self.open.take_if(|(open, _)| open == name) {
            Some((_, file)) => Ok(file),
            None => File::open(self.directory.join(name)).map(Arc::new),
        };
        // If this fails, the file is removed at the next start.
        remove(&self.directory, name).ok();
        let closer = thread::Builder::new().name("campana-remove".into()).stack_size(WRITER_STACK);
        // If the thread cannot be spawned, the file is closed here.
        closer
            .spawn(move || {
                drop(file);
                volume.measure();
            })
            .ok();
    }

    /// Writes the bytes of an append, and returns the file for its sync.
    fn write(&mut self, append: &Append) -> io::Result<Arc<File>> {
        // A write after a failed one would leave a gap in the file.
        if let Some((_, why)) = self.failed.as_ref().filter(|(name, _)| *name == append.file) {
            return Err(io::Error::other(why.clone()));
        }
        self.open_and_write(append)
            .inspect_err(|e| self.failed = Some((append.file.clone(), e.to_string())))
    }

    fn open_and_write(&mut self, append: &Append) -> io::Result<Arc<File>> {
        let is_new = append.offset == 0;
        let (name, file) = match self.open.take() {
            Some(open) if !is_new && open.0 == append.file => open,
            _ => {
                let path = self.directory.join(&append.file);
                let mut settings = OpenOptions::new();
                settings.write(true).create(is_new).truncate(is_new).mode(modes::FILE);
                let file = settings.open(path)?;
                if is_new {
                    File::open(&self.directory)?.sync_all()?;
                }
                (append.file.clone(), Arc::new(file))
            }
        };
        file.write_all_at(&append.bytes, append.offset)?;
        self.open = Some((name, file.clone()));
        Ok(file)
    }
}

#[cfg(test)]
mod tests {
    use campana_core::id::AppendId;

    use super::*;

    #[test]
    fn a_removed_journal_is_gone_and_the_next_one_is_written() {
        let directory =
            std::env::temp_dir().join(format!("campana-journal-{}", std::process::id()));
        fs::create_dir_all(&directory).expect("a directory");
        let (sender, results) = channel();
        let text = directory.to_str().expect("a plain path");
        let writer = Writer::start(text, move |input| drop(sender.send(input))).expect("a thread");
        let append = |id, file: &str| {
            let bytes = file.as_bytes().to_vec();
            writer.append(Append {
                id: AppendId(id),
                file: file.into(),
                offset: 0,
                bytes,
                sync: true,
            });
        };
        append(1, "old");
        // This file is still open.
        writer.remove("old".into());
        append(2, "new");
        // Remove a file that is no longer open, and one that does not exist.
        append(3, "newer");
        writer.remove("new".into());
        writer.remove("none".into());
        writer.finish();
        let mut completed = [(); 3].map(|()| match results.recv_timeout(Duration::from_secs(60)) {
            Ok(Input::Appended(AppendId(id), Ok(()))) => id,
            other => panic!("{other:?}"),
        });
        completed.sort_unstable();
        assert_eq!(completed, [1, 2, 3]);
        let left =
            fs::read_dir(&directory).expect("it is there").map(|it| it.expect("read").file_name());
        assert_eq!(left.collect::<Vec<_>>(), ["newer"]);
        assert_eq!(fs::read(directory.join("newer")).expect("there"), b"newer");
        fs::remove_dir_all(directory).expect("removed");
    }

    #[test]
    fn nothing_is_appended_after_a_failed_write() {
        let directory = std::env::temp_dir().join(format!("campana-hole-{}", std::process::id()));
        fs::create_dir_all(&directory).expect("a directory");
        let mut journal =
            Journal { directory: directory.clone(), open: None, failed: None, jobs: channel().1 };
        let mut write = |file: &str, offset| {
            let append =
                Append { id: AppendId(0), file: file.into(), offset, bytes: vec![7], sync: false };
            journal.write(&append).map(drop).map_err(|e| e.to_string())
        };
        assert_eq!(write("a", 0), Ok(()));
        let why = write("a", 1 << 63).expect_err("no file is that long");
        assert_eq!(write("a", 2), Err(why));
        assert_eq!(fs::read(directory.join("a")).expect("there"), [7]);
        // A file whose creation failed is not written to even if it exists later.
        let why = write("new/b", 0).expect_err("no such directory");
        fs::create_dir(directory.join("new")).expect("a directory");
        fs::write(directory.join("new/b"), []).expect("a file");
        assert_eq!(write("new/b", 1), Err(why));
        assert_eq!(write("c", 0), Ok(()));
        fs::remove_dir_all(directory).expect("removed");
    }
}
