#! answer 200 <AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult><AssumedRoleUser><Arn>arn:aws:sts::1:assumed-role/r/s</Arn></AssumedRoleUser><Credentials><AccessKeyId>ASIA</AccessKeyId><SecretAccessKey>s3cret/x</SecretAccessKey><SessionToken>s3cret+en==</SessionToken><Expiration>2024-03-01T00:15:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>
#! answer 200 <PublishResponse><PublishResult/></PublishResponse>
#! secret s3cret
route: {receiver: x}
receivers:
- name: x
  sns_configs:
  - {topic_arn: t, subject: '', message: m, sigv4: {region: us-east-2, access_key: AK, secret_key: s3cret-key, role_arn: 'arn:aws:iam::1:role/r', session_name: a@b, tags: {team: db, 'a b': ''}}}
