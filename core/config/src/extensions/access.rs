//! The section `access`: the trusted proxy, tokens, anonymous permissions and grants.

use alloc::{collections::BTreeSet, format, string::String, sync::Arc, vec::Vec};

use campana_client::{
    egress::Range,
    header::is_token,
    schema::{Context, Harm, Warning, keys},
};
use campana_labels::quote::quote;
use campana_model::on_call::Schedules;
use campana_yaml::{Abort, Cursor, decode::SourceLocation};

use super::escalations::Name;
use crate::access::{
    ANY_USER, Grant, Grants, Permission, Permissions, Proxy, Rules, Scope, Token, fits_a_header,
    identity::ACCESS_NAME_BYTES_MAX, is_distinguished_name, is_valid_name,
};

keys! {
    /// The permissions of clients. They are `health`, `metrics`, `read`, `post`, `beat`, `page`,
    /// `acknowledge`, `silence`, `override`, `reload` and `admin`.
    pub(super) AccessKey as "access_rules" {
        /// A reverse proxy that is trusted to name the user.
        Proxy = "proxy": ProxyKey,
        /// Bearer tokens, with which programs identify themselves.
        Tokens = "tokens": [TokenKey],
        /// Permissions of clients without an identity.
        Anonymous = "anonymous": ["string"],
        /// Permissions of users and groups.
        Grants = "grants": [GrantKey],
    }
}

/// Reads the section, and adds the schedules that it names to `schedules`.
pub(super) fn read(
    at: &Cursor<'_>,
    context: &Context<'_>,
    schedules: &mut Vec<Name>,
) -> Result<Rules, Abort> {
    let mut rules = Rules { location: location(at), ..Rules::default() };
    let (mut groups, mut tokens) = (Vec::new(), Vec::new());
    at.section(|key: AccessKey, at| match key {
        AccessKey::Proxy => read_proxy(&at).map(|proxy| rules.proxy = Some(proxy.into())),
        AccessKey::Tokens => at
            .items(|_, at| {
                tokens.push(at.source_location());
                read_token(&at, context).map(|it| rules.tokens.push(it))
            })
            .map(drop),
        AccessKey::Anonymous => read_permissions(&at).map(|may| rules.anonymous = may),
        AccessKey::Grants => {
            at.items(|_, at| read_grant(&at, context, &mut rules, &mut groups, schedules)).map(drop)
        }
    })?;
    let separator = rules.proxy.as_ref().map_or(b',', |it| it.groups_separator);
    groups.iter().try_for_each(|(name, at)| check_group(at, name, separator, context))?;
    let has_grants = rules.grants().next().is_some();
    require(
        at,
        has_grants || !rules.anonymous.is_empty(),
        "the rules allow nothing; add grants, or remove the section to allow everything",
    )?;
    require(
        at,
        rules.groups.is_empty()
            || rules.proxy.as_ref().is_some_and(|it| it.groups_header.is_some()),
        "grants name groups, but no request can have any; set proxy.groups_header",
    )?;
    if !rules.allows_anybody(Permission::Post) {
        let text = "no client has the permission post, so all alerts are refused; grant it to \
                    Prometheus";
        // A server may be meant only for the reports of jobs.
        if rules.allows_anybody(Permission::Beat) {
            context.warn_missed_notifications(at, text);
        } else {
            context.fail_check(at, text);
        }
    }
    for (token, at) in rules.tokens.iter().zip(&tokens) {
        if rules.any_user.is_empty() && !rules.users.contains_key(&token.user) {
            let text = format!(
                "no grant names the user {}; correct the name, or add a grant",
                quote(&token.user)
            );
            context.record(at.problem("user", text), Harm::MissesNotifications);
        }
    }
    Ok(rules)
}

/// Returns a warning for each schedule that a grant names and that does not exist.
pub(super) fn unknown_schedules(named: &[Name], schedules: &Schedules) -> Vec<Warning> {
    let unknown = named.iter().filter(|(name, _)| schedules.get(name).is_none());
    let warn = |(name, at): &Name| {
        let text = format!("no schedule is named {}; correct the name, or remove it", quote(name));
        Warning(at.problem("", text))
    };
    unknown.map(warn).collect()
}

fn location(at: &Cursor<'_>) -> String {
    let SourceLocation { line, column, path } = at.source_location();
    format!("{line}:{column}: {path}")
}

/// Fails unless `holds`. An earlier error, such as a misspelt key, is the better explanation.
fn require(at: &Cursor<'_>, holds: bool, error: &str) -> Result<(), Abort> {
    if holds || at.complaints() > 0 { Ok(()) } else { Err(at.fail(error)) }
}

/// Calls `read` with the position and the text of each item of a list.
fn each(
    at: &Cursor<'_>,
    mut read: impl FnMut(&Cursor<'_>, &str) -> Result<(), Abort>,
) -> Result<(), Abort> {
    at.items(|_, at| read(&at, at.text().unwrap_or_default())).map(drop)
}

keys! {
    /// A reverse proxy that authenticates users.
    ProxyKey as "access_proxy" {
        /// IP addresses and CIDR ranges that the proxy connects from.
        From = "from": ["string"] => required(),
        /// Header with the name of the user, such as `X-Forwarded-User`.
        UserHeader = "user_header": "string" => required(),
        /// Header with the user's groups.
        GroupsHeader = "groups_header": "string",
        /// Character between two groups, such as `;` or `|`. A list of LDAP distinguished names
        /// needs another one than the comma.
        GroupsSeparator = "groups_separator": "string" => or_derived("a comma"),
    }
}

fn read_proxy(at: &Cursor<'_>) -> Result<Proxy, Abort> {
    let mut proxy = Proxy { groups_separator: b',', ..Proxy::default() };
    at.section(|key: ProxyKey, at| match key {
        ProxyKey::From => each(&at, |at, text| {
            proxy.from_texts.insert(text.into());
            proxy.from.push(Range::parse(text).ok_or_else(|| {
                at.fail(format!(
                    "{} is not a valid network; write an IP address or a CIDR range, such as \
                     127.0.0.1/32",
                    quote(text)
                ))
            })?);
            Ok(())
        }),
        ProxyKey::GroupsSeparator => read_separator(&at).map(|it| proxy.groups_separator = it),
        ProxyKey::UserHeader => read_header(&at).map(|name| proxy.user_header = name),
        ProxyKey::GroupsHeader => read_header(&at).map(|name| proxy.groups_header = Some(name)),
    })?;
    let error = "from is missing or empty; list the addresses that the proxy connects from";
    require(at, !proxy.from.is_empty(), error)?;
    let error = "user_header is missing; name the header, such as X-Forwarded-User";
    require(at, !proxy.user_header.is_empty(), error)?;
    Ok(proxy)
}

fn read_separator(at: &Cursor<'_>) -> Result<u8, Abort> {
    match at.text().unwrap_or_default().as_bytes() {
        &[byte] if b",;|:^~# ".contains(&byte) => Ok(byte),
        _ => Err(at.fail("invalid separator; use a space or one of , ; | : ^ ~ # in quotes")),
    }
}

fn read_header(at: &Cursor<'_>) -> Result<String, Abort> {
    let name = at.text().unwrap_or_default();
    if is_token(name) {
        return Ok(name.into());
    }
    let name = quote(name);
    Err(at.fail(format!("{name} is not a valid header name; write one such as X-Forwarded-User")))
}

keys! {
    /// A token that a client sends as `Authorization: Bearer TOKEN`.
    TokenKey as "access_token" {
        /// Name of the user that the token identifies. A user can have several tokens.
        User = "user": "string" => required(),
        /// File with a token of at least 20 characters. A change applies without a reload.
        TokenFile = "token_file": "string" => required(),
    }
}

fn read_token(at: &Cursor<'_>, context: &Context<'_>) -> Result<Token, Abort> {
    let (mut user, mut file) = (Arc::from(""), String::new());
    at.section(|key: TokenKey, at| {
        let text = at.text().unwrap_or_default();
        match key {
            TokenKey::User => user = user_name(&at, text)?,
            TokenKey::TokenFile => file = text.into(),
        }
        Ok(())
    })?;
    let error = "the token needs one user; name it as in `user: prometheus`";
    require(at, !matches!(&*user, "" | ANY_USER), error)?;
    require(at, !file.is_empty(), "token_file is missing; name the file that contains the token")?;
    Ok(Token::new(user, context.join(&file), location(at)))
}

fn read_permissions(at: &Cursor<'_>) -> Result<Permissions, Abort> {
    let mut permissions = Permissions::default();
    each(at, |at, name| {
        let known = Permission::NAMED.into_iter().find(|it| it.as_str() == name);
        permissions.extend(Permissions::of(known.ok_or_else(|| {
            let names = Permission::NAMED.map(Permission::as_str).join(", ");
            at.fail(format!("unknown permission {}; use one of {names}", quote(name)))
        })?));
        Ok(())
    })?;
    Ok(permissions)
}

keys! {
    /// Permissions for some users or groups. It needs `users` or `groups`.
    GrantKey as "access_grant" {
        /// Names of users. `'*'` stands for every client that has an identity.
        Users = "users": ["string"],
        /// Names of groups. Requires `proxy.groups_header`.
        Groups = "groups": ["string"],
        /// The permissions.
        May = "may": ["string"] => required(),
        /// Labels and their values, such as `{team: [db]}`, to which `silence` and `acknowledge`
        /// are limited.
        Scope = "scope": {["string"]},
        /// Names of the schedules to which `override` is limited. Beside a `scope`, `check-config`
        /// requires it.
        Schedules = "schedules": ["string"] => or_derived("all schedules"),
    }
}

/// Adds a grant to `rules`, its groups to `all_groups`, and its schedules to `all_schedules`.
fn read_grant(
    at: &Cursor<'_>,
    context: &Context<'_>,
    rules: &mut Rules,
    all_groups: &mut Vec<(String, SourceLocation)>,
    all_schedules: &mut Vec<Name>,
) -> Result<(), Abort> {
    let (mut users, mut groups) = (Vec::new(), Vec::new());
    let mut grant = Grant { may: Permissions::default(), scope: None, schedules: None };
    at.section(|key: GrantKey, at| match key {
        GrantKey::Users => each(&at, |at, name| user_name(at, name).map(|name| users.push(name))),
        GrantKey::Groups => each(&at, |at, name| {
            all_groups.push((name.into(), at.source_location()));
            user_name(at, name).map(|name| groups.push(name))
        }),
        GrantKey::May => read_permissions(&at).map(|may| grant.may = may),
        GrantKey::Schedules => {
            let names = grant.schedules.insert(BTreeSet::new());
            each(&at, |at, name| {
                all_schedules.push((name.into(), super::text::location(at)));
                names.insert(name.into());
                Ok(())
            })
        }
        GrantKey::Scope => read_scope(&at).map(|scope| grant.scope = Some(scope)),
    })?;
    let error = "the grant names nobody; add users or groups";
    require(at, !users.is_empty() || !groups.is_empty(), error)?;
    let error = "the grant has no permission; add a list such as `may: [read]`";
    require(at, !grant.may.is_empty(), error)?;
    if grant.scope.is_some() {
        let error = "admin cannot have a scope; grant silence and acknowledge instead";
        require(at, !grant.may.has(Permission::Admin), error)?;
        let error = "a scope limits only silence and acknowledge; grant one of them, or remove it";
        require(at, Permission::SCOPED.into_iter().any(|it| grant.may.has(it)), error)?;
    }
    let may_override = grant.may.has(Permission::Override);
    if let Some(schedules) = &grant.schedules {
        let error = "admin cannot be limited to schedules; grant override instead";
        require(at, !grant.may.has(Permission::Admin), error)?;
        require(at, may_override, "schedules limit only override; grant it, or remove them")?;
        let error = "schedules is empty; name some, or remove it for all schedules";
        require(at, !schedules.is_empty(), error)?;
    } else if may_override && grant.scope.is_some() {
        context.fail_check(
            at,
            "a scope does not limit override, so this grant covers every schedule; add a list such \
             as `schedules: [db]`, or move override to a grant without a scope",
        );
    }
    let grant = Arc::new(grant);
    let add = |grants: &mut Grants, names: Vec<Arc<str>>| {
        names.into_iter().for_each(|name| grants.entry(name).or_default().push(grant.clone()));
    };
    rules.any_user.extend(users.extract_if(.., |it| **it == *ANY_USER).map(|_| grant.clone()));
    add(&mut rules.users, users);
    add(&mut rules.groups, groups);
    Ok(())
}

fn user_name(at: &Cursor<'_>, name: &str) -> Result<Arc<str>, Abort> {
    if is_valid_name(name) {
        return Ok(name.into());
    }
    Err(at.fail(format!(
        "invalid name; use 1 to {ACCESS_NAME_BYTES_MAX} bytes without control characters"
    )))
}

fn check_group(
    at: &SourceLocation,
    name: &str,
    separator: u8,
    context: &Context<'_>,
) -> Result<(), Abort> {
    let problem = |text| at.problem("", format!("the group {} {text}", quote(name)));
    if !fits_a_header(name, separator) || name.trim_ascii() != name {
        let text = "cannot be read from a header; write several groups as [a, b], remove `?` and \
                    outer spaces, or set proxy.groups_separator to a character that it lacks";
        return Err(Abort(problem(text).into()));
    }
    let warning = if name == ANY_USER {
        "is not a wildcard; write `users: ['*']` for every signed-in user"
    } else if is_distinguished_name(name) && !name.contains(',') {
        "looks like part of a distinguished name, but only whole names match; write the whole \
         name in quotes"
    } else if is_distinguished_name(name) && separator == b',' {
        "does not match next to another distinguished name; make the proxy separate groups with \
         `;`, and set proxy.groups_separator"
    } else {
        return Ok(());
    };
    context.record(problem(warning), Harm::Unclear);
    Ok(())
}

fn read_scope(at: &Cursor<'_>) -> Result<Scope, Abort> {
    const EXAMPLE: &str = "as in `scope: {team: [db]}`";
    let mut labels = Vec::new();
    at.entries(|name, at| {
        let mut values = Vec::new();
        each(&at, |at, value| {
            if value.is_empty() {
                return Err(at.fail("the value is empty; a scope needs a label that alerts have"));
            }
            values.push(String::from(value));
            Ok(())
        })?;
        require(&at, !name.is_empty(), &format!("the label name is empty; write it {EXAMPLE}"))?;
        require(&at, !values.is_empty(), &format!("the label has no value; list them {EXAMPLE}"))?;
        labels.push((String::from(name), values));
        Ok(())
    })?;
    let error = format!("the scope is empty; name a label {EXAMPLE}, or remove it for all alerts");
    require(at, !labels.is_empty(), &error)?;
    Ok(Scope(labels))
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString as _;

    use super::*;
    use crate::{join_extensions, load_config, settings::Settings};

    fn load(section: &str) -> Result<Arc<Rules>, String> {
        let main = b"{route: {receiver: r}, receivers: [{name: r}]}";
        let text = join_extensions(main, "x.yml", format!("\naccess: {section}").as_bytes());
        let config = load_config(&text, &Settings::default()).map_err(|error| error.to_string())?;
        Ok(config.access_rules().expect("there is a section").clone())
    }

    #[test]
    fn errors_have_the_file_the_line_and_a_fix() {
        let grant = |rest: &str| format!("{{grants: [{{users: [a], {rest}}}]}}");
        let proxy = |keys: &str| format!("{{anonymous: [health], proxy: {{{keys}}}}}");
        let long = format!("{{grants: [{{users: [{}], may: [read]}}]}}", "a".repeat(257));
        for (section, part) in [
            (String::new(), "allow nothing; add grants"),
            (grant("may: [write]"), "may[0]: unknown permission \"write\"; use one of health, "),
            (grant("may: [basic]"), "unknown permission"),
            (grant("may: []"), "no permission; add"),
            (grant("may: {read: 1}"), "write `- ` before each element"),
            (grant("may: [silence], scope: {}"), "the scope is empty; name a label"),
            (grant("may: [silence], scope: "), "the scope is empty; name a label"),
            (grant("may: [silence], scopes: {a: [b]}"), "field scopes not found"),
            (grant("may: [silence], scope: {a: []}"), "no value; list them"),
            (grant("may: [silence], scope: {a: ['']}"), "the value is empty"),
            (grant("may: [read], scope: {a: [b]}"), "limits only silence and acknowledge"),
            (grant("may: [admin], scope: {a: [b]}"), "admin cannot have a scope"),
            (grant("may: [admin], schedules: [a]"), "admin cannot be limited"),
            (grant("may: [read], schedules: [a]"), "schedules limit only override"),
            (grant("may: [override], schedules: []"), "schedules is empty; name"),
            (grant("may: [override], schedules: "), "schedules is empty; name"),
            (grant("may: [read], groups: [g]"), "set proxy.groups_header"),
            (grant("may: [read], groups: ['a,b']"), "cannot be read from a header"),
            ("{grants: [{may: [read]}]}".into(), "names nobody; add users"),
            ("{tokens: [{user: a}]}".into(), "token_file is missing; name"),
            ("{tokens: [{user: '*', token_file: f}]}".into(), "needs one user"),
            (proxy("groups_separator: '='"), "invalid separator; use"),
            (long, "use 1 to 256 bytes"),
            (proxy("from: [10.0.0.0/33], user_header: U"), "not a valid network; write"),
            (proxy("from: [localhost], user_header: U"), "not a valid network; write"),
            (proxy("user_header: U"), "from is missing"),
            (proxy("from: ['::1']"), "user_header is missing"),
            (proxy("from: ['::1'], user_header: 'X User'"), "not a valid header name"),
        ] {
            let error = load(&section).expect_err(&section);
            assert!(error.starts_with("x.yml:2:") && error.contains(part), "{section}: {error}");
        }
    }

    #[test]
    fn networks_that_add_up_to_every_address_are_reported() {
        for (from, is_all) in [
            ("0.0.0.0/0", true),
            ("'::/0'", true),
            ("128.0.0.0/1, 10.0.0.0/8, 0.0.0.0/1", true),
            ("0.0.0.0/1, 192.0.0.0/2", false),
            ("0.0.0.0/1, '8000::/1', 127.0.0.1, '::1'", false),
        ] {
            let section =
                format!("{{anonymous: [post], proxy: {{user_header: U, from: [{from}]}}}}");
            let warnings = load(&section).expect("valid").warnings();
            assert_eq!(warnings.len(), usize::from(is_all), "{from}: {warnings:?}");
        }
    }

    #[test]
    fn an_anonymous_permission_that_defeats_a_scope_is_reported() {
        let grants = "grants: [{users: [a], may: [silence], scope: {a: [b]}}]";
        let warnings =
            |list| load(&format!("{{anonymous: [{list}], {grants}}}")).expect("valid").warnings();
        assert!(warnings("post, acknowledge").is_empty());
        assert!(warnings("post, silence")[0].contains("its scopes have no effect"));
    }
}
