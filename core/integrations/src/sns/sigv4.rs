//! The `sigv4` section of an SNS integration.

use alloc::{collections::BTreeMap, format, string::String};

use campana_client::{
    Secret,
    schema::{Context, schema},
};
use campana_yaml::{Abort, Cursor};

schema! {
    /// AWS Signature Version 4. Without keys or a profile, credentials come from the environment, a
    /// web identity token, the shared AWS files, the container or the EC2 instance, in this order.
    pub struct Sigv4 as "sigv4" check Self::check {
        /// AWS region.
        pub region: String => or_derived("from the environment or the profile"),
        /// Access key ID. Requires `secret_key`.
        pub access_key: String,
        /// Secret access key. Requires `access_key`.
        pub secret_key: Secret,
        /// Profile in the shared AWS config and credentials files.
        pub profile: String,
        /// ARN of an IAM role to assume.
        pub role_arn: String,
        /// External ID that the role's trust policy requires. Requires `role_arn`.
        pub external_id: String,
        /// Name of the role's session: 2 to 64 letters, digits or `_+=,.@-`. Requires `role_arn`.
        pub session_name: String => or_derived("generated"),
        /// Tags of the role's session. Requires `role_arn`, and the permission `sts:TagSession`.
        pub tags: BTreeMap<String, String>,
        /// Whether the role is assumed through the FIPS endpoint of STS.
        pub use_fips_sts_endpoint: bool,
        /// Accepted, but has no effect.
        pub service_name: String,
    }
}

impl Sigv4 {
    fn check(&mut self, at: &Cursor<'_>, _: &Context<'_>) -> Result<(), Abort> {
        if self.access_key.is_empty() != self.secret_key.is_empty() {
            return Err(at.fail(
                "must provide a AWS SigV4 Access key and Secret Key if credentials are specified \
                 in the SigV4 config",
            ));
        }
        for (key, is_empty) in [
            ("external_id", self.external_id.is_empty()),
            ("session_name", self.session_name.is_empty()),
            ("tags", self.tags.is_empty()),
        ] {
            if !is_empty && self.role_arn.is_empty() {
                return Err(at.fail(format!("{key} can only be used with role_arn")));
            }
        }
        let is_allowed = |it: char| it.is_ascii_alphanumeric() || "_+=,.@-".contains(it);
        if !matches!(self.session_name.len(), 0 | 2..=64)
            || !self.session_name.chars().all(is_allowed)
        {
            return Err(
                at.fail("session_name must have 2 to 64 letters, digits or characters of _+=,.@-")
            );
        }
        let is_valid = |(key, value): (&String, &String)| {
            (1..=128).contains(&key.chars().count()) && value.chars().count() <= 256
        };
        if !self.tags.iter().all(is_valid) {
            return Err(at.fail(
                "each key in tags must have 1 to 128 characters, and each value at most 256",
            ));
        }
        Ok(())
    }
}
