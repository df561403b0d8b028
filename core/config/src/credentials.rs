//! The checks of the access rules that need more than the extensions file.

use alloc::{format, string::String, sync::Arc, vec::Vec};

use crate::{
    Config, Origin, Warning, Web,
    access::{Permission, TokenError},
    settings::Settings,
    source::other_file_problem,
    web,
};

impl Config {
    /// Returns the files that [`load_credentials`](Self::load_credentials) reads.
    #[doc(hidden)]
    pub fn credential_files<'a>(
        &'a self,
        web_file: Option<&'a str>,
    ) -> impl Iterator<Item = &'a str> {
        self.access_rules().into_iter().flat_map(move |it| it.token_files().chain(web_file))
    }

    /// Reads the tokens of the access rules, and adds a warning if no sender of alerts can
    /// authenticate. `web_file` is the value of `--web.config.file`.
    ///
    /// # Errors
    /// The unusable token files.
    #[doc(hidden)]
    pub fn load_credentials(
        &mut self,
        web_file: Option<&str>,
        mut read: impl FnMut(&str) -> Result<Vec<u8>, String>,
    ) -> Result<(), Vec<TokenError>> {
        let Some(rules) = self.extensions.access.as_mut().map(Arc::make_mut) else { return Ok(()) };
        let errors = rules.read_tokens(&mut read);
        let result = if errors.is_empty() { Ok(()) } else { Err(errors) };
        let web = web_file.map_or(Some(Web::default()), |file| {
            web(&read(file).ok()?, &Origin { file, directory: "" }).ok()
        });
        // An unusable web configuration has its own error, and leaves the previous one active.
        let Some(web) = web else { return result };
        let can_log_in = |user: Option<&str>| {
            web.tls.as_ref().is_some_and(|it| it.client_auth.is_verified())
                || user.map_or(!web.users.is_empty(), |user| web.users.contains_key(user))
        };
        // A server may be meant only for the reports of jobs.
        let senders = [(Permission::Post, "alerts"), (Permission::Beat, "reports")];
        let granted = senders.into_iter().find(|(permission, _)| rules.allows_anybody(*permission));
        if let Some((permission, requests)) = granted
            && !rules.has_sender(permission, can_log_in)
        {
            let text = format!(
                "{}:{}: no user with the permission {permission} can authenticate, so all \
                 {requests} are refused; give the user a token in access.tokens, or a password in \
                 the file of --web.config.file",
                rules.file, rules.location
            );
            // Without the flag, a check cannot know that the server has no passwords.
            self.failures.extend(web_file.map(|_| Warning(other_file_problem(text.clone()))));
            self.warn_in_reload_response(text);
        }
        result
    }

    /// Returns why a server with these settings must not run with this configuration, if gossip
    /// would bypass its access rules.
    #[doc(hidden)]
    pub fn gossip_bypass(&self, settings: &Settings) -> Option<String> {
        let rules = self.access_rules().filter(|_| settings.is_gossip_unprotected())?;
        let remedy = if settings.is_clustered_by_default() {
            "restart the server, which closes that port. A member of a cluster needs"
        } else {
            "the server needs"
        };
        Some(format!(
            "{}: any host that reaches the gossip port could read and create silences despite the \
             access rules; {remedy} a --cluster.tls-config with client_auth_type: \
             RequireAndVerifyClientCert, or --cluster.trusted-network if the network is protected",
            rules.file
        ))
    }

    /// Adds a warning if replacing `active` with this configuration turns access control off.
    #[doc(hidden)]
    pub fn check_rules_remain(&mut self, active: &Self) {
        let (Some(rules), None) = (active.access_rules(), self.access_rules()) else { return };
        self.extensions.has_lost_access_rules = true;
        self.warn_in_reload_response(format!(
            "{}:1:1: the access rules were removed, so every client may do everything; if that is \
             a mistake, restore the section access and reload",
            rules.file
        ));
    }

    fn warn_in_reload_response(&mut self, text: String) {
        let warning = Warning(other_file_problem(text));
        self.untold.push(warning.clone());
        self.warnings.push(warning);
    }
}

#[cfg(test)]
mod tests {
    use crate::{join_extensions, load_config, settings::Settings};

    #[test]
    fn a_server_without_cluster_flags_is_told_to_restart() {
        let main = b"route: {receiver: a}\nreceivers: [{name: a}]";
        let text = join_extensions(main, "x.yml", b"access: {anonymous: [admin]}");
        let config = load_config(&text, &Settings::default()).expect("valid");
        let error = config.gossip_bypass(&Settings::default()).expect("the port is open");
        assert!(error.contains("restart the server, which closes that port"), "{error}");
        assert_eq!(config.gossip_bypass(&Settings::default().without_cluster()), None);
    }

    #[test]
    fn warnings_about_access_rules_name_only_the_extensions_file() {
        let load = |extensions: &str| {
            let main = b"route: {receiver: a}\nreceivers: [{name: a, log_configs: [{}]}]";
            let text = join_extensions(main, "x.yml", extensions.as_bytes());
            load_config(&text, &Settings::default()).expect("valid")
        };
        let mut locked = load("access: {grants: [{users: [p], may: [post]}]}");
        locked.load_credentials(None, |path| unreachable!("{path}")).expect("it has no tokens");
        let mut open = load("{}");
        open.check_rules_remain(&locked);
        for (config, start) in [(locked, "x.yml:1:1: access: no"), (open, "x.yml:1:1: the access")]
        {
            let text = config.warning_text("m.yml", config.untold.last().expect("a warning"));
            assert!(text.starts_with(start), "{text}");
        }
    }
}
