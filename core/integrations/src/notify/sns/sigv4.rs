//! The `sigv4` section of an SNS integration.

use alloc::string::String;

use crate::{
    client::Secret,
    schema::{Context, schema},
    yaml::{Abort, Cursor},
};

schema! {
    /// The settings for signing AWS requests with Signature Version 4.
    pub struct Sigv4 check Self::check {
        /// The region; if empty, it comes from the environment or the profile.
        pub region: String,
        /// The access key ID; if empty, it comes from the environment or the profile.
        pub access_key: String,
        /// The secret access key.
        pub secret_key: Secret,
        /// The profile in the shared AWS configuration files.
        pub profile: String,
        /// The role to assume.
        pub role_arn: String,
        /// The external ID that the role's owner requires.
        pub external_id: String,
        /// Whether to use the FIPS 140 endpoint of STS.
        pub use_fips_sts_endpoint: bool,
        /// Ignored, as in Alertmanager.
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
        if !self.external_id.is_empty() && self.role_arn.is_empty() {
            return Err(at.fail("external_id can only be used with role_arn"));
        }
        Ok(())
    }
}
