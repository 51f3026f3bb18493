/** Sets up MinIO for the off-site backups of docs/operate/backup.md. */

const POLICY = {
  Version: '2012-10-17',
  Statement: [
    {
      Effect: 'Allow',
      Action: ['s3:ListBucket', 's3:GetObject', 's3:PutObject'],
      Resource: ['arn:aws:s3:::quorate-backups', 'arn:aws:s3:::quorate-backups/*'],
    },
  ],
};

/**
 * Returns a script that creates the guide's bucket and access key, and the `mc` alias `s3`. It fails until
 * the server has started, and can be repeated.
 */
export function createBucketScript(endpoint: string): string {
  return `mc alias set s3 ${endpoint} minioadmin minioadmin
    mc mb --ignore-existing --with-versioning s3/quorate-backups
    echo '${JSON.stringify(POLICY)}' >policy.json
    mc admin policy create s3 upload policy.json
    mc admin user add s3 ACCESS_KEY SECRET_KEY
    mc admin policy attach s3 upload --user ACCESS_KEY`;
}
