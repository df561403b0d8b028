//! Compatibility: the public type of the `sigv4` section.
//!
//! Programs construct it, so it cannot gain fields. The later keys are attached to `secret_key`,
//! whose value they do not change. Delete this file together with `carrier.rs`.

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use super::Sigv4 as AllKeys;
use crate::{
    client::Secret,
    schema::{Context, Describe, Field, Section},
    yaml::{Abort, Cursor, Out},
};

/// The settings for AWS Signature Version 4.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sigv4 {
    /// The key `region`.
    pub region: String,
    /// The key `access_key`.
    pub access_key: String,
    /// The key `secret_key`.
    pub secret_key: Secret,
    /// The key `profile`.
    pub profile: String,
    /// The key `role_arn`.
    pub role_arn: String,
    /// The key `external_id`.
    pub external_id: String,
    /// The key `use_fips_sts_endpoint`.
    pub use_fips_sts_endpoint: bool,
    /// The key `service_name`.
    pub service_name: String,
}

/// The settings of an assumed role's session.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::notify) struct Session {
    /// Generated if empty.
    pub(in crate::notify) name: String,
    pub(in crate::notify) tags: BTreeMap<String, String>,
}

impl Sigv4 {
    pub(in crate::notify) fn session(&self) -> Session {
        let attached = self.secret_key.attachment().and_then(|it| it.value.downcast_ref());
        attached.cloned().unwrap_or_default()
    }

    fn all_keys(&self) -> AllKeys {
        let (own, session) = (self.clone(), self.session());
        AllKeys {
            region: own.region,
            access_key: own.access_key,
            secret_key: own.secret_key,
            profile: own.profile,
            role_arn: own.role_arn,
            external_id: own.external_id,
            use_fips_sts_endpoint: own.use_fips_sts_endpoint,
            service_name: own.service_name,
            session_name: session.name,
            tags: session.tags,
        }
    }
}

impl Describe for Sigv4 {
    fn describe(sections: &mut Vec<Section>) -> String {
        AllKeys::describe(sections)
    }
}

impl Field for Sigv4 {
    fn read(&mut self, at: &Cursor<'_>, context: &Context<'_>) -> Result<(), Abort> {
        let mut all = self.all_keys();
        let result = all.read(at, context);
        let session = Session { name: all.session_name, tags: all.tags };
        if session != Session::default() {
            all.secret_key = all.secret_key.attach(0, session);
        }
        *self = Self {
            region: all.region,
            access_key: all.access_key,
            secret_key: all.secret_key,
            profile: all.profile,
            role_arn: all.role_arn,
            external_id: all.external_id,
            use_fips_sts_endpoint: all.use_fips_sts_endpoint,
            service_name: all.service_name,
        };
        result
    }

    fn print(&self) -> Out {
        self.all_keys().print()
    }

    fn is_zero(&self) -> bool {
        self.all_keys().is_zero()
    }
}
