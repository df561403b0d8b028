//! The AWS credential provider chain.

use alloc::{
    boxed::Box,
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use core::{net::IpAddr, time::Duration};

use campana_base::time::{Timestamp, rfc3339::parse_rfc3339};
use campana_client::{Environment, Secret, url};
use serde_json::Value as Json;
use thiserror::Error;

use super::{Sigv4, profile, xml};

/// How long before their expiry temporary credentials stop being used, so that they do not expire
/// during a request.
const MARGIN: Duration = Duration::from_secs(60);

/// AWS credentials for signing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Keys {
    /// The access key ID, which is not secret.
    pub(super) access: String,
    pub(super) secret: Secret,
    /// The session token of temporary credentials; empty for static ones.
    pub(super) token: Secret,
}

/// The settings of an assumed role's session.
#[derive(Debug, Default)]
pub(super) struct Session {
    /// Generated if empty.
    pub(super) name: String,
    pub(super) tags: BTreeMap<String, String>,
}

/// A source of credentials.
#[derive(Debug)]
pub(super) enum Source {
    Keys(Keys),
    /// A web identity token from a file, which is exchanged for a role's credentials.
    WebIdentity {
        role: String,
        session: String,
        token: Secret,
    },
    /// A role that is assumed with the credentials of another source.
    Role {
        role: String,
        external_id: String,
        session: Session,
        source: Box<Self>,
    },
    /// The container credentials endpoint (ECS and EKS).
    Container {
        url: String,
        /// The authorization token; empty for none.
        token: Secret,
    },
    /// The EC2 instance metadata service.
    Instance {
        endpoint: String,
        /// An error message that lists the sources already searched.
        searched: String,
    },
}

/// The reason why the provider chain found no region or no source of credentials.
#[derive(Debug, Error)]
pub(super) enum LookupError {
    #[error("region not configured in sns.sigv4.region or in default credentials chain")]
    NoRegion,
    #[error("{0:?} is not a valid AWS region name")]
    InvalidRegion(String),
    #[error("AWS_WEB_IDENTITY_TOKEN_FILE requires AWS_ROLE_ARN")]
    WebIdentityWithoutRole,
    #[error("there is no token in AWS_WEB_IDENTITY_TOKEN_FILE {path}")]
    NoWebIdentityToken { path: String },
    #[error("the profile {profile} uses {method}, which is not supported; {instead}")]
    UnsupportedMethod { profile: String, method: &'static str, instead: &'static str },
    #[error("the profile {profile} has an unsupported credential_source: {name}")]
    UnsupportedSource { profile: String, name: String },
    #[error("the source_profile chain is longer than {PROFILES_MAX} profiles")]
    ProfileChainTooLong,
    #[error("there are no AWS keys in the environment")]
    NoKeysInEnvironment,
    #[error("credential_source is EcsContainer, but no container credentials endpoint is set")]
    NoContainerEndpoint,
    #[error(
        "AWS_CONTAINER_CREDENTIALS_FULL_URI {0} must use https, a loopback address or a \
         container credentials host"
    )]
    InsecureContainerUrl(String),
    #[error("no AWS credentials in sns.sigv4, the environment or the profile {profile}")]
    NoCredentials { profile: String },
}

/// The container credentials endpoint on ECS.
const CONTAINER: &str = "http://169.254.170.2";
/// The hosts, other than localhost, that may serve container credentials without TLS: those of ECS
/// and EKS.
const CONTAINER_HOSTS: [&str; 3] = ["169.254.170.2", "169.254.170.23", "[fd00:ec2::23]"];
/// The EC2 instance metadata endpoint.
const IMDS: &str = "http://169.254.169.254";
const IMDS_V6: &str = "http://[fd00:ec2::254]";
/// The maximum length of a `source_profile` chain.
const PROFILES_MAX: usize = 5;

/// The domains of the AWS partitions, by region prefix.
const DOMAINS: [(&str, &str); 7] = [
    ("cn-", "amazonaws.com.cn"),
    ("eusc-", "amazonaws.eu"),
    ("us-iso-", "c2s.ic.gov"),
    ("us-isob-", "sc2s.sgov.gov"),
    ("eu-isoe-", "cloud.adc-e.uk"),
    ("us-isof-", "csp.hci.ic.gov"),
    ("", "amazonaws.com"),
];

/// The environment variables and the shared AWS files, if they exist.
pub(super) struct AwsEnvironment<'a> {
    pub(super) environment: &'a Environment,
    /// Returns a file's content; empty if it is missing.
    pub(super) file: &'a dyn Fn(&str) -> &'a str,
}

impl AwsEnvironment<'_> {
    /// Returns the first of some variables that is set.
    pub(super) fn variable(&self, names: &[&str]) -> &str {
        variable(self.environment, names)
    }

    fn profile<'s>(&'s self, settings: &'s Sigv4) -> &'s str {
        match (&*settings.profile, self.variable(&["AWS_PROFILE", "AWS_DEFAULT_PROFILE"])) {
            ("", "") => "default",
            ("", name) | (name, _) => name,
        }
    }

    /// Looks a key up in both shared files.
    fn shared(&self, profile: &str, key: &str) -> Option<&str> {
        let [credentials, config] = paths(self.environment);
        profile::value((self.file)(&credentials), profile, key)
            .or_else(|| profile::value((self.file)(&config), profile, key))
    }

    /// Returns the region to use.
    pub(super) fn region(&self, settings: &Sigv4) -> Result<String, LookupError> {
        let from_variable = self.variable(&["AWS_REGION", "AWS_DEFAULT_REGION"]);
        let region = match (&*settings.region, from_variable) {
            ("", "") => self.shared(self.profile(settings), "region").unwrap_or_default(),
            ("", region) | (region, _) => region,
        };
        if region.is_empty() {
            return Err(LookupError::NoRegion);
        }
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        if !region.bytes().all(is_plain) {
            return Err(LookupError::InvalidRegion(region.into()));
        }
        Ok(region.to_string())
    }

    /// Returns the endpoint of an AWS service, unless an environment variable overrides it.
    pub(super) fn endpoint(&self, variable: &str, host: &str, region: &str) -> String {
        let domain = DOMAINS.iter().find(|(begin, _)| region.starts_with(begin));
        let domain = domain.map_or("amazonaws.com", |(_, domain)| domain);
        match self.variable(&[variable, "AWS_ENDPOINT_URL"]) {
            "" => format!("https://{host}.{region}.{domain}/"),
            url => url.to_string(),
        }
    }

    /// Returns the source of credentials, in the order of the AWS SDKs: the settings, the profile
    /// that they name, the environment, the default profile, the container, the EC2 instance.
    pub(super) fn source(&self, settings: &Sigv4) -> Result<Source, LookupError> {
        let source = self.first_source(settings)?;
        if settings.role_arn.is_empty() {
            return Ok(source);
        }
        Ok(Source::Role {
            role: settings.role_arn.clone(),
            external_id: settings.external_id.clone(),
            session: Session { name: settings.session_name.clone(), tags: settings.tags.clone() },
            source: Box::new(source),
        })
    }

    fn first_source(&self, settings: &Sigv4) -> Result<Source, LookupError> {
        if !settings.access_key.is_empty() {
            return Ok(Source::Keys(Keys {
                access: settings.access_key.clone(),
                secret: settings.secret_key.clone(),
                token: Secret::default(),
            }));
        }
        if settings.profile.is_empty() {
            if let Some(keys) = self.keys_of_environment() {
                return Ok(Source::Keys(keys));
            }
            let path = self.variable(&["AWS_WEB_IDENTITY_TOKEN_FILE"]);
            if !path.is_empty() {
                return self.web_identity(path);
            }
        }
        self.source_of_profile(self.profile(settings), PROFILES_MAX)
    }

    fn keys_of_environment(&self) -> Option<Keys> {
        let access = self.variable(&["AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY"]);
        let secret = self.variable(&["AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY"]);
        (!access.is_empty() && !secret.is_empty()).then(|| Keys {
            access: access.to_string(),
            secret: Secret::new(secret),
            token: Secret::new(self.variable(&["AWS_SESSION_TOKEN"])),
        })
    }

    fn web_identity(&self, path: &str) -> Result<Source, LookupError> {
        let role = self.variable(&["AWS_ROLE_ARN"]);
        if role.is_empty() {
            return Err(LookupError::WebIdentityWithoutRole);
        }
        let token = (self.file)(path);
        if token.is_empty() {
            return Err(LookupError::NoWebIdentityToken { path: path.into() });
        }
        Ok(Source::WebIdentity {
            role: role.to_string(),
            session: self.variable(&["AWS_ROLE_SESSION_NAME"]).to_string(),
            token: Secret::new(token),
        })
    }

    /// Returns a profile's source of credentials, following at most `left` further profiles.
    fn source_of_profile(&self, profile: &str, left: usize) -> Result<Source, LookupError> {
        let get = |key| self.shared(profile, key).unwrap_or_default();
        let refuse = |method, instead| {
            Err(LookupError::UnsupportedMethod { profile: profile.into(), method, instead })
        };
        let before = get("source_profile");
        let source = if !before.is_empty() && before != profile {
            if left == 0 {
                return Err(LookupError::ProfileChainTooLong);
            }
            self.source_of_profile(before, left - 1)?
        } else if let Some(keys) = self.keys_of_profile(profile) {
            Source::Keys(keys)
        } else if !get("credential_source").is_empty() {
            match get("credential_source") {
                "Environment" => match self.keys_of_environment() {
                    Some(keys) => Source::Keys(keys),
                    None => return Err(LookupError::NoKeysInEnvironment),
                },
                "EcsContainer" => match self.container()? {
                    Some(container) => container,
                    None => {
                        return Err(LookupError::NoContainerEndpoint);
                    }
                },
                "Ec2InstanceMetadata" => self.instance(profile)?,
                other => {
                    return Err(LookupError::UnsupportedSource {
                        profile: profile.into(),
                        name: other.into(),
                    });
                }
            }
        } else if !get("web_identity_token_file").is_empty() {
            let instead = "set AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN instead";
            return refuse("web_identity_token_file", instead);
        } else if !get("sso_session").is_empty() || !get("sso_start_url").is_empty() {
            return refuse("an SSO login", "SSO sessions expire, so use access keys or a role");
        } else if !get("credential_process").is_empty() {
            return refuse(
                "credential_process",
                "campana runs no external commands, so use access keys or a role",
            );
        } else if let Some(container) = self.container()? {
            container
        } else {
            self.instance(profile)?
        };
        match get("role_arn") {
            "" => Ok(source),
            role => Ok(Source::Role {
                role: role.to_string(),
                external_id: get("external_id").to_string(),
                session: Session {
                    name: get("role_session_name").to_string(),
                    ..Session::default()
                },
                source: Box::new(source),
            }),
        }
    }

    fn keys_of_profile(&self, profile: &str) -> Option<Keys> {
        Some(Keys {
            access: self.shared(profile, "aws_access_key_id")?.to_string(),
            secret: Secret::new(self.shared(profile, "aws_secret_access_key")?),
            token: Secret::new(self.shared(profile, "aws_session_token").unwrap_or_default()),
        })
    }

    /// Returns the container credentials endpoint, if one is configured.
    fn container(&self) -> Result<Option<Source>, LookupError> {
        let path = self.variable(&["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"]);
        let full = self.variable(&["AWS_CONTAINER_CREDENTIALS_FULL_URI"]);
        let url = match (path, full) {
            ("", "") => return Ok(None),
            ("", full) => full.to_string(),
            (path, _) => format!("{CONTAINER}{path}"),
        };
        let host = url::host(&url);
        let address = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
        let is_local = host == "localhost" || address.is_ok_and(|address| address.is_loopback());
        if !url.starts_with("https://") && !is_local && !CONTAINER_HOSTS.contains(&host) {
            return Err(LookupError::InsecureContainerUrl(url));
        }
        let token = match self.variable(&["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"]) {
            "" => self.variable(&["AWS_CONTAINER_AUTHORIZATION_TOKEN"]),
            path => (self.file)(path),
        };
        Ok(Some(Source::Container { url, token: Secret::new(token) }))
    }

    /// Returns the EC2 instance metadata service as a source.
    fn instance(&self, profile: &str) -> Result<Source, LookupError> {
        let searched = LookupError::NoCredentials { profile: profile.into() };
        if self.variable(&["AWS_EC2_METADATA_DISABLED"]).eq_ignore_ascii_case("true") {
            return Err(searched);
        }
        let mode = self.variable(&["AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"]);
        let endpoint = match self.variable(&["AWS_EC2_METADATA_SERVICE_ENDPOINT"]) {
            "" if mode.eq_ignore_ascii_case("ipv6") => IMDS_V6,
            "" => IMDS,
            endpoint => endpoint.trim_end_matches('/'),
        };
        Ok(Source::Instance { endpoint: endpoint.to_string(), searched: searched.to_string() })
    }
}

fn variable<'a>(environment: &'a Environment, names: &[&str]) -> &'a str {
    let set = names.iter().find_map(|name| environment.get(*name));
    set.map(Secret::expose).unwrap_or_default()
}

/// Returns the paths of the shared credentials and config files. Each is empty if neither its
/// variable nor `HOME` is set.
fn paths(environment: &Environment) -> [String; 2] {
    let home = variable(environment, &["HOME"]);
    [("AWS_SHARED_CREDENTIALS_FILE", "credentials"), ("AWS_CONFIG_FILE", "config")].map(
        |(name, file)| match (variable(environment, &[name]), home) {
            ("", "") => String::new(),
            ("", home) => format!("{home}/.aws/{file}"),
            (path, _) => path.to_string(),
        },
    )
}

/// Returns the files that may provide credentials or a region.
pub(super) fn files(settings: &Sigv4, environment: &Environment) -> Vec<String> {
    if !settings.access_key.is_empty() && !settings.region.is_empty() {
        return Vec::new();
    }
    let mut files = Vec::from(paths(environment));
    for name in ["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] {
        files.push(variable(environment, &[name]).to_string());
    }
    files.retain(|path| !path.is_empty());
    files
}

/// Parses temporary credentials and their expiry from an STS response.
pub(super) fn from_sts(xml: &str) -> Option<(Keys, Timestamp)> {
    temporary_keys("SessionToken", &|name| xml::element(xml, name))
}

/// Parses temporary credentials from the JSON of a container or instance metadata endpoint.
pub(super) fn from_metadata(json: &Json) -> Option<(Keys, Timestamp)> {
    temporary_keys("Token", &|name| json[name].as_str().map(String::from))
}

/// Builds temporary credentials from named fields, with their expiry less `MARGIN`.
fn temporary_keys(token: &str, part: &dyn Fn(&str) -> Option<String>) -> Option<(Keys, Timestamp)> {
    let part = |name| part(name).filter(|text| !text.is_empty());
    let until = parse_rfc3339(&part("Expiration")?).ok()?.at;
    let keys = Keys {
        access: part("AccessKeyId")?,
        secret: Secret::new(part("SecretAccessKey")?),
        token: Secret::new(part(token)?),
    };
    let margin = i64::try_from(MARGIN.as_nanos()).unwrap_or_default();
    Some((keys, Timestamp::from_nanos(until.as_nanos().saturating_sub(margin))))
}

impl Keys {
    /// Writes the keys for [`campana_client::secret_cache::SecretCache`].
    pub(super) fn to_secret(&self) -> Secret {
        let Self { access, secret, token } = self;
        Secret::new(format!("{access}\n{}\n{}", secret.expose(), token.expose()))
    }

    /// Reads what [`to_secret`](Self::to_secret) wrote.
    pub(super) fn of_secret(secret: &Secret) -> Option<Self> {
        let mut parts = secret.expose().split('\n');
        Some(Self {
            access: parts.next()?.to_string(),
            secret: Secret::new(parts.next()?),
            token: Secret::new(parts.next()?),
        })
    }
}
