//! The data directory: what the last run left there, and the threads that write the journal.
//! Nothing is decided here; what to do stands in the steps and outputs of the core.

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, PoisonError,
        mpsc::{Receiver, Sender, channel},
    },
    thread,
    time::Duration,
};

use campana_core::{
    cli::Options,
    event::{Event, Part},
    node::{Input, Node},
    persist::{self, Append, Found, Recovery, Saved, Step},
};

use crate::{files, history, log::Log, pool::Pool};

/// The stack of a thread that writes the journal.
const WRITER_STACK: usize = 128 << 10;

/// How long the end waits for files to be removed that nobody needs any more.
const FINISH_WAIT: Duration = Duration::from_secs(1);

/// Keeps other processes out of the data directory while it lives.
#[derive(Debug)]
pub struct Lock {
    _file: Option<File>,
}

/// Makes the data directory, and reads what the last run left there.
pub fn open(log: &Log, options: &Options) -> Result<(Saved, Lock), Event> {
    let folder = options.storage_path.trim_end_matches('/');
    fs::create_dir_all(folder).map_err(|e| failed(format!("create {folder}: {e}")))?;
    let lock = lock(Path::new(folder)).map_err(failed)?;
    let Recovery { mut saved, events, steps } = recover(options)?;
    events.iter().for_each(|event| log.write(event));
    for step in steps {
        take(Path::new(folder), &step).map_err(failed)?;
    }
    match history::list(Path::new(folder)) {
        Ok(files) => saved.history = Some(files),
        Err(e) => log.write(&Event::HistoryNotWritten { err: e.to_string() }),
    }
    Ok((saved, lock))
}

/// Gives a new node the rotated refresh tokens of the last run, and has it save later ones.
pub fn restore_tokens(node: &mut Node, options: &Options) {
    match fs::read(Path::new(&options.storage_path).join(persist::TOKENS_FILE)) {
        Ok(bytes) => node.persist_refresh_tokens(Ok(Some(&bytes))),
        Err(e) if e.kind() == io::ErrorKind::NotFound => node.persist_refresh_tokens(Ok(None)),
        Err(e) => node.persist_refresh_tokens(Err(e.to_string())),
    }
}

/// Writes the state in Alertmanager's format, where the flags ask for that. Tells whether they do.
pub fn export(log: &Log, options: &Options) -> Result<bool, Event> {
    let Some(to) = &options.storage_export else { return Ok(false) };
    let Recovery { saved, events, .. } = recover(options)?;
    events.iter().for_each(|event| log.write(event));
    fs::create_dir_all(to).map_err(|e| failed(format!("create {to}: {e}")))?;
    for (part, name, entries, bytes) in persist::export(&saved, options.data_retention) {
        files::save(to, name, &bytes).map_err(failed)?;
        log.write(&Event::Exported { part, file: format!("{to}/{name}"), entries });
    }
    Ok(true)
}

fn failed(err: String) -> Event {
    Event::RestoreFailed { part: Part::Journal, err }
}

fn lock(folder: &Path) -> Result<Lock, String> {
    let file = File::open(folder).map_err(|e| format!("open {}: {e}", folder.display()))?;
    match file.try_lock() {
        Ok(()) => Ok(Lock { _file: Some(file) }),
        Err(TryLockError::WouldBlock) => Err(format!(
            "{}: another process uses this data directory; stop it, or set a different \
             --storage.path",
            folder.display()
        )),
        // Some file systems have no locks.
        Err(TryLockError::Error(_)) => Ok(Lock { _file: None }),
    }
}

fn recover(options: &Options) -> Result<Recovery, Event> {
    let folder = options.storage_path.trim_end_matches('/');
    let found = read_all(Path::new(folder)).map_err(failed)?;
    persist::recover(found, options.storage_repair)
        .map_err(|text| failed(format!("{folder}/{text}")))
}

fn read_all(folder: &Path) -> Result<Vec<Found>, String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).map_err(|e| format!("{}: {e}", folder.display()))? {
        let entry = entry.map_err(|e| format!("{}: {e}", folder.display()))?;
        let Ok(name) = entry.file_name().into_string() else { continue };
        if persist::is_state(&name) {
            let path = entry.path();
            let bytes = fs::read(&path).map_err(|e| format!("{}: {e}", path.display()))?;
            found.push(Found { name, bytes });
        }
    }
    Ok(found)
}

fn take(folder: &Path, step: &Step) -> Result<(), String> {
    let save = |name: &str, bytes: &[u8]| files::save(&folder.to_string_lossy(), name, bytes);
    match step {
        Step::Copy { from, to } => {
            let bytes = fs::read(folder.join(from)).map_err(|e| format!("{from}: {e}"))?;
            save(to, &bytes)
        }
        Step::Write(file) => save(&file.name, &file.bytes),
        Step::Remove(name) => remove(folder, name).map_err(|e| format!("remove {name}: {e}")),
    }
}

fn remove(folder: &Path, name: &str) -> io::Result<()> {
    match fs::remove_file(folder.join(name)) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Writes the journal, in the order of what it is told.
///
/// Two threads take turns at it: while one waits for a sync, the other one writes what comes next.
pub struct Writer {
    threads: Pool,
    jobs: Sender<Job>,
    shared: Arc<Shared>,
}

enum Job {
    Append(Append),
    Remove(String),
    /// Answer when everything before is written or removed.
    Finish(Sender<()>),
}

struct Shared {
    journal: Mutex<Journal>,
    done: Box<dyn Fn(Input) + Send + Sync>,
}

struct Journal {
    folder: PathBuf,
    open: Option<(String, Arc<File>)>,
    /// The last file on which a write failed, and why.
    failed: Option<(String, String)>,
    /// Only who has the files takes the next job, which keeps their order.
    jobs: Receiver<Job>,
}

impl Writer {
    /// Starts the first thread. `done` takes the answers.
    pub fn start(folder: &str, done: impl Fn(Input) + Send + Sync + 'static) -> io::Result<Self> {
        let (sender, jobs) = channel();
        let journal =
            Mutex::new(Journal { folder: PathBuf::from(folder), open: None, failed: None, jobs });
        let shared = Arc::new(Shared { journal, done: Box::new(done) });
        Ok(Self { threads: Pool::new("campana-journal", 2, WRITER_STACK)?, jobs: sender, shared })
    }

    /// Has bytes appended.
    pub fn append(&self, append: Append) {
        self.put(Job::Append(append));
    }

    /// Has a file removed.
    pub fn remove(&self, name: String) {
        self.put(Job::Remove(name));
    }

    /// Waits until everything it was told is written or removed, unless the disk hangs.
    pub fn finish(&self) {
        let (sender, done) = channel();
        self.put(Job::Finish(sender));
        done.recv_timeout(FINISH_WAIT).ok();
    }

    fn put(&self, job: Job) {
        self.jobs.send(job).expect("this holds the other end, too");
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
                (self.done)(Input::Appended(append.id, result));
            }
            Job::Finish(sender) => drop(sender.send(())),
            Job::Remove(name) => journal.remove(&name),
        }
    }
}

impl Journal {
    /// Removes a file without a wait for those who append meanwhile: its name goes at once, and
    /// its hundreds of megabytes are given back by whoever closes it last.
    fn remove(&mut self, name: &str) {
        let file = match self.open.take_if(|(open, _)| open == name) {
            Some((_, file)) => Ok(file),
            None => File::open(self.folder.join(name)).map(Arc::new),
        };
        // One that stays is removed at the next start.
        remove(&self.folder, name).ok();
        let closer = thread::Builder::new().name("campana-remove".into()).stack_size(WRITER_STACK);
        // Where no thread is to be had, the file is closed here.
        closer.spawn(move || drop(file)).ok();
    }

    /// Writes the bytes of an append, and returns the file for its sync.
    fn write(&mut self, append: &Append) -> io::Result<Arc<File>> {
        // After a write that failed, the one that overtakes it would leave a hole.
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
                let path = self.folder.join(&append.file);
                let mut options = OpenOptions::new();
                let file = options.write(true).create(is_new).truncate(is_new).open(path)?;
                if is_new {
                    File::open(&self.folder)?.sync_all()?;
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
        let folder = std::env::temp_dir().join(format!("campana-journal-{}", std::process::id()));
        fs::create_dir_all(&folder).expect("a directory");
        let (sender, answers) = channel();
        let text = folder.to_str().expect("a plain path");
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
        // It is still open.
        writer.remove("old".into());
        append(2, "new");
        // Nobody has it open any more, and one is not there.
        append(3, "newer");
        writer.remove("new".into());
        writer.remove("none".into());
        writer.finish();
        let mut answered = [(); 3].map(|()| match answers.recv_timeout(Duration::from_secs(60)) {
            Ok(Input::Appended(AppendId(id), Ok(()))) => id,
            other => panic!("{other:?}"),
        });
        answered.sort_unstable();
        assert_eq!(answered, [1, 2, 3]);
        let left =
            fs::read_dir(&folder).expect("it is there").map(|it| it.expect("read").file_name());
        assert_eq!(left.collect::<Vec<_>>(), ["newer"]);
        assert_eq!(fs::read(folder.join("newer")).expect("there"), b"newer");
        fs::remove_dir_all(folder).expect("removed");
    }

    #[test]
    fn nothing_is_written_behind_a_write_that_failed() {
        let folder = std::env::temp_dir().join(format!("campana-hole-{}", std::process::id()));
        fs::create_dir_all(&folder).expect("a directory");
        let mut journal =
            Journal { folder: folder.clone(), open: None, failed: None, jobs: channel().1 };
        let mut write = |file: &str, offset| {
            let append =
                Append { id: AppendId(0), file: file.into(), offset, bytes: vec![7], sync: false };
            journal.write(&append).map(drop).map_err(|e| e.to_string())
        };
        assert_eq!(write("a", 0), Ok(()));
        let why = write("a", 1 << 63).expect_err("no file is that long");
        assert_eq!(write("a", 2), Err(why));
        assert_eq!(fs::read(folder.join("a")).expect("there"), [7]);
        // One that could not even be made is not written when it is there.
        let why = write("new/b", 0).expect_err("no such directory");
        fs::create_dir(folder.join("new")).expect("a directory");
        fs::write(folder.join("new/b"), []).expect("a file");
        assert_eq!(write("new/b", 1), Err(why));
        assert_eq!(write("c", 0), Ok(()));
        fs::remove_dir_all(folder).expect("removed");
    }
}
