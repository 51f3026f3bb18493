/** Sets up MinIO for the off-site backups of docs/operate/backup.md. */

/** Returns a script that creates an access key with these permissions on the guide's bucket. */
export function createKeyScript(key: string, permissions: readonly string[]): string {
  const resources = ['arn:aws:s3:::quorate-backups', 'arn:aws:s3:::quorate-backups/*'];
  const policy = {
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Action: permissions, Resource: resources }],
  };
  return `echo '${JSON.stringify(policy)}' >policy.json
    mc admin policy create s3 ${key} policy.json
    mc admin user add s3 ${key} SECRET_KEY
    mc admin policy attach s3 ${key} --user ${key}`;
}

/**
 * Returns a script that creates the guide's bucket and access key, and the `mc` alias `s3`. It fails until
 * the server has started, and can be repeated.
 */
export function createBucketScript(endpoint: string): string {
  return `mc alias set s3 ${endpoint} minioadmin minioadmin
    mc mb --ignore-existing --with-versioning s3/quorate-backups
    ${createKeyScript('ACCESS_KEY', ['s3:ListBucket', 's3:GetObject', 's3:PutObject'])}`;
}
