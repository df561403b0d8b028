//! The `sigv4` section of an SNS integration.

use alloc::string::String;

use crate::{
    client::Secret,
    schema::{Context, schema},
    yaml::{Abort, Cursor},
};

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
        if !self.external_id.is_empty() && self.role_arn.is_empty() {
            return Err(at.fail("external_id can only be used with role_arn"));
        }
        Ok(())
    }
}
