//! The files that one attempt reads.

use alloc::{borrow::Cow, format, string::String, sync::Arc, vec::Vec};

use campana_base::text;

use crate::{
    HttpConfig, Outcome, Secret, SecretSource,
    http::{Auth, TextSource},
    outcome::{FailureReason, fail, retry},
};

/// The files that one attempt reads, each once, and their contents with whitespace trimmed.
///
/// They are read for every attempt, so that a rotated secret is picked up at once.
#[derive(Clone, Debug, Default)]
pub struct Files {
    wanted: Vec<Wanted>,
    contents: Vec<Secret>,
}

#[derive(Clone, Debug)]
struct Wanted {
    path: Arc<str>,
    /// The file's purpose, as named in error messages.
    role: &'static str,
    /// Whether it belongs to the integration; otherwise, to its `http_config`.
    is_own: bool,
    /// Whether the file may be missing, in which case it is treated as empty.
    is_optional: bool,
}

impl Files {
    /// Lists the files to read: the integration's own, each with its configuration key, then those
    /// of its `http_config`.
    pub fn new<'a>(
        own: impl IntoIterator<Item = (&'static str, &'a str)>,
        http: &HttpConfig,
    ) -> Self {
        let mut files = Self::default();
        for (key, path) in own {
            if !path.is_empty() {
                files.want(key, true, &Arc::from(path));
            }
        }
        match &http.auth {
            Auth::None => {}
            Auth::OAuth2(oauth2) => {
                files.want_secret("oauth2 client secret file", oauth2.client_secret.as_ref());
                files.want_secret("oauth2 client certificate key file", oauth2.key.as_ref());
                files.want_secret("oauth2 refresh token file", oauth2.refresh_token.as_ref());
            }
            Auth::Basic { username, password } => {
                if let Some(TextSource::File(path)) = username {
                    files.want("basic auth username file", false, path);
                }
                files.want_secret("basic auth password file", password.as_ref());
            }
            Auth::Scheme { credentials, .. } => {
                let role = "authorization credentials file";
                files.want_secret(role, credentials.as_ref());
            }
        }
        for path in http.headers.iter().flat_map(|(_, header)| &header.files) {
            files.want("http header file", false, path);
        }
        files
    }

    /// Adds files that need not exist.
    #[must_use]
    pub fn with_optional(mut self, paths: Vec<String>) -> Self {
        for path in paths {
            if self.wanted.iter().all(|wanted| *wanted.path != *path) {
                let path = Arc::from(path);
                self.wanted.push(Wanted { path, role: "", is_own: true, is_optional: true });
            }
        }
        self
    }

    /// As [`new`](Self::new), with placeholder contents for sample renders.
    pub fn made_up<'a>(
        own: impl IntoIterator<Item = (&'static str, &'a str)>,
        http: &HttpConfig,
    ) -> Self {
        let mut files = Self::new(own, http);
        files.contents = files.wanted.iter().map(|_| Secret::new("http://localhost/")).collect();
        files
    }

    /// Returns the paths of all files.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.wanted.iter().map(|wanted| &*wanted.path)
    }

    /// Returns the next file to read, or `None` once all have been read.
    pub fn missing(&self) -> Option<Arc<str>> {
        self.wanted.get(self.contents.len()).map(|wanted| wanted.path.clone())
    }

    /// Stores the content of the file that [`missing`](Self::missing) returned.
    ///
    /// # Errors
    /// The outcome of the attempt, if the file could not be read or is not UTF-8. As in
    /// Alertmanager, the failure is permanent for the integration's own files and retryable for
    /// those of `http_config`.
    pub fn put(&mut self, content: Result<Vec<u8>, String>) -> Result<(), Outcome> {
        let Some(Wanted { path, role, is_own, is_optional }) = self.wanted.get(self.contents.len())
        else {
            return Ok(());
        };
        let text = content.and_then(|bytes| {
            let text = text::decode(&bytes).map(Cow::into_owned);
            text.map_err(|_| String::from("the file is not valid UTF-8"))
        });
        match text {
            Ok(text) => {
                self.contents.push(Secret::new(text.trim()));
                Ok(())
            }
            Err(_) if *is_optional => {
                self.contents.push(Secret::default());
                Ok(())
            }
            Err(why) if *is_own => {
                let error = format!("unable to read {role} {path}: {why}");
                Err(fail(error).with_cause(FailureReason::FileReadError))
            }
            Err(why) => {
                let error = format!("Post \"<redacted>\": unable to read {role} {path}: {why}");
                Err(retry(error).with_cause(FailureReason::RequestError))
            }
        }
    }

    /// Returns the value of a secret, whether inline or from a file.
    ///
    /// # Panics
    /// If the file has not been read.
    pub fn secret<'a>(&'a self, source: &'a SecretSource) -> &'a str {
        match source {
            SecretSource::Inline(secret) => secret.expose(),
            SecretSource::File(path) => self.content(path),
        }
    }

    /// Returns a file's content with whitespace trimmed.
    ///
    /// # Panics
    /// If the file has not been read.
    pub fn content(&self, path: &str) -> &str {
        self.find(path).expect("requests are made once all files are there")
    }

    /// As [`content`](Self::content), but returns `None` if the file has not been read.
    pub fn find(&self, path: &str) -> Option<&str> {
        let index = self.wanted.iter().position(|wanted| *wanted.path == *path);
        index.and_then(|index| self.contents.get(index)).map(Secret::expose)
    }

    fn want_secret(&mut self, role: &'static str, source: Option<&SecretSource>) {
        if let Some(SecretSource::File(path)) = source {
            self.want(role, false, path);
        }
    }

    fn want(&mut self, role: &'static str, is_own: bool, path: &Arc<str>) {
        if self.wanted.iter().all(|wanted| wanted.path != *path) {
            self.wanted.push(Wanted { path: path.clone(), role, is_own, is_optional: false });
        }
    }
}
