//! Arbitrary mail server responses in arbitrary chunks. The session must end after a bounded number
//! of reads.
#![no_main]

use campana_client::{
    Secret,
    smtp::{Login, Mail, Security, Session, Settings},
    stream_protocol::IoRequest,
};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|input: (u8, Vec<&[u8]>)| {
    let (kind, pieces) = input;
    let security = [Security::None, Security::Required, Security::Implicit];
    let login = Login {
        username: "user".into(),
        identity: String::new(),
        password: Secret::new("SECRET"),
        secret: Secret::new("SECRET"),
        only: None,
    };
    let is_known = kind & 4 == 0;
    let settings = Settings {
        host: "127.0.0.1".into(),
        port: 25,
        hello: "localhost".into(),
        tls: Default::default(),
        security: security[usize::from(kind) % 3],
        login: is_known.then_some(login),
    };
    let mail = Mail {
        from: "a@x".into(),
        to: vec!["b@x".into(), "ü@x".into()],
        content: b"Subject: x\r\n\r\n.\r\n".to_vec(),
    };
    let mut session = Session::new(settings, mail);
    let mut pieces = pieces.into_iter();
    for _ in 0..100_000 {
        match session.next() {
            IoRequest::Done(result) => {
                let error = result.err().filter(|_| is_known);
                return assert!(!error.is_some_and(|it| it.message.contains("SECRET")));
            }
            // Running out of chunks closes the connection.
            IoRequest::Read(_) => session.feed(pieces.next().unwrap_or_default()),
            IoRequest::Pack(_) => unreachable!("mails are not packed"),
            IoRequest::StartTls => {}
            IoRequest::Write(bytes) => assert!(!bytes.is_empty()),
        }
    }
    panic!("the session does not end");
});
