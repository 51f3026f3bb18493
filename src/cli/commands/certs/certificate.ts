/**
 * Creates certificates (RFC 5280) for the nodes and clients of one cluster. Node.js can sign data and parse
 * certificates, but has no API to create a certificate. Keys use the curve P-256, which all TLS versions
 * support. A handshake with P-256 is ten times faster than with RSA.
 */

import type { KeyObject } from 'node:crypto';
import { createHash, generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';

import { NODE_CERTIFICATE_UNIT } from '../../../wire/defaults.ts';
import { canonicalHost } from '../../../wire/names/networks.ts';

export interface CertificateWithKey {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
}

/** The content of a certificate. */
export interface CertificateSubject {
  readonly name: string;
  readonly use: 'authority' | 'node' | 'client';
  /** The host names and IP addresses for which the certificate is valid (its subject alternative names). */
  readonly hosts: readonly string[];
  /** The certificate that this one renews. Its subject and all its alternative names are kept. */
  readonly previous?: X509Certificate;
  /** When the certificate expires, in milliseconds since 1970. */
  readonly expiresAt: number;
}

/**
 * A new certificate becomes valid this long before it is created, so that hosts with a slow clock accept it.
 */
const BACKDATE_MS = 60 * 60 * 1_000;

const COMMON_NAME = '2.5.4.3';
const ORGANIZATIONAL_UNIT = '2.5.4.11';

/** The SHA-256 signature algorithm for each type of signing key (RFC 5758, RFC 4055). */
const SIGNATURES: Readonly<Record<string, x509.AlgorithmIdentifier>> = {
  ec: new x509.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' }),
  rsa: new x509.AlgorithmIdentifier({ algorithm: '1.2.840.113549.1.1.11', parameters: null }),
};

/**
 * Creates a certificate that is signed by the CA `by`. Without `by`, the certificate is self-signed. Throws
 * if the type of the signing key is not in `SIGNATURES`.
 */
export function issueCertificate(
  subject: CertificateSubject,
  now: number,
  by?: CertificateWithKey,
): CertificateWithKey {
  const { privateKey: key, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const signingKey = by?.key ?? key;
  const algorithm = SIGNATURES[signingKey.asymmetricKeyType ?? ''];
  if (algorithm === undefined) {
    throw new Error(`cannot sign with a key of type ${signingKey.asymmetricKeyType}`);
  }
  const publicKeyInfo = publicKey.export({ type: 'spki', format: 'der' });
  const keyId = new OctetString(createHash('sha1').update(publicKeyInfo).digest());
  const issuer = by === undefined ? null : contentOf(by.certificate);
  const name = subject.previous === undefined ? nameOf(subject) : contentOf(subject.previous).subject;
  const content = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: randomSerialNumber(),
    signature: algorithm,
    issuer: issuer?.subject ?? name,
    validity: new x509.Validity({
      notBefore: new Date(now - BACKDATE_MS),
      notAfter: new Date(subject.expiresAt),
    }),
    subject: name,
    subjectPublicKeyInfo: AsnConvert.parse(publicKeyInfo, x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions(
      buildExtensions(subject, keyId, issuer === null ? keyId : keyIdOf(issuer)),
    ),
  });
  const certificate = new x509.Certificate({
    tbsCertificate: content,
    signatureAlgorithm: algorithm,
    signatureValue: Uint8Array.from(sign('sha256', toDer(content), signingKey)).buffer,
  });
  return { key, certificate: new X509Certificate(toDer(certificate)) };
}

/**
 * Whether the certificate may be used by a TLS server. True for a node's certificate, false for a client's.
 */
export function isServerCertificate({ keyUsage }: X509Certificate): boolean {
  // Despite its declared type, `keyUsage` is undefined if the certificate has no extended key usage.
  const uses: readonly string[] | undefined = keyUsage;
  return uses === undefined || uses.includes(x509.id_kp_serverAuth);
}

export function canSign(key: KeyObject): boolean {
  return (key.asymmetricKeyType ?? '') in SIGNATURES;
}

function toDer(value: object): Buffer {
  return Buffer.from(AsnConvert.serialize(value));
}

/** Returns a random serial number for a certificate. It is positive, as RFC 5280 requires. */
function randomSerialNumber(): ArrayBuffer {
  const bytes = new Uint8Array(randomBytes(16));
  bytes[0] = ((bytes[0] ?? 0) & 0x3f) | 0x40;
  return bytes.buffer;
}

function contentOf({ raw }: X509Certificate): x509.TBSCertificate {
  return AsnConvert.parse(raw, x509.Certificate).tbsCertificate;
}

function nameOf({ name, use }: CertificateSubject): x509.Name {
  const unit = use === 'node' ? [nameAttribute(ORGANIZATIONAL_UNIT, NODE_CERTIFICATE_UNIT)] : [];
  return new x509.Name([...unit, nameAttribute(COMMON_NAME, name)]);
}

function nameAttribute(type: string, utf8String: string): x509.RelativeDistinguishedName {
  const value = new x509.AttributeValue({ utf8String });
  return new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type, value })]);
}

/** Returns the alternative names of the previous certificate, followed by the new hosts, each name once. */
function alternativeNamesOf({ hosts, previous }: CertificateSubject): x509.GeneralName[] {
  const extensions = previous === undefined ? undefined : contentOf(previous).extensions;
  const found = extensions?.find(({ extnID }) => extnID === x509.id_ce_subjectAltName);
  const kept = found === undefined ? [] : AsnConvert.parse(found.extnValue, x509.SubjectAlternativeName);
  const added = hosts.map(
    (host) =>
      new x509.GeneralName(
        isIP(host) === 0 ? { dNSName: canonicalHost(host) } : { iPAddress: normalizeIp(host) },
      ),
  );
  return [...new Map([...kept, ...added].map((name) => [toDer(name).toString('hex'), name])).values()];
}

/** Returns the certificate's subject key identifier; null if it has none. */
function keyIdOf({ extensions: list }: x509.TBSCertificate): OctetString | null {
  const found = list?.find(({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier);
  return found === undefined ? null : AsnConvert.parse(found.extnValue, OctetString);
}

/**
 * Rewrites an IPv6 address such as `::ffff:1.2.3.4` as hex groups only, because the X.509 library needs that
 * form.
 */
function normalizeIp(host: string): string {
  return isIP(host) === 6 ? new URL(`http://[${host}]`).hostname.slice(1, -1) : host;
}

function buildExtensions(
  subject: CertificateSubject,
  keyId: OctetString,
  issuerKeyId: OctetString | null,
): x509.Extension[] {
  const { use } = subject;
  const isAuthority = use === 'authority';
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags;
  const uses = use === 'node' ? [x509.id_kp_serverAuth, x509.id_kp_clientAuth] : [x509.id_kp_clientAuth];
  const names = alternativeNamesOf(subject);
  return [
    // A CA certificate may sign certificates and revocation lists, but not intermediate CAs. Node and client
    // certificates may only sign TLS handshakes.
    createCriticalExtension(
      x509.id_ce_basicConstraints,
      new x509.BasicConstraints(isAuthority ? { cA: true, pathLenConstraint: 0 } : {}),
    ),
    createCriticalExtension(
      x509.id_ce_keyUsage,
      new x509.KeyUsage(isAuthority ? keyCertSign | cRLSign : digitalSignature),
    ),
    createExtension(x509.id_ce_subjectKeyIdentifier, keyId),
    ...(issuerKeyId === null
      ? []
      : [
          createExtension(
            x509.id_ce_authorityKeyIdentifier,
            new x509.AuthorityKeyIdentifier({ keyIdentifier: new x509.KeyIdentifier(issuerKeyId) }),
          ),
        ]),
    ...(isAuthority ? [] : [createExtension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(uses))]),
    ...(names.length === 0
      ? []
      : [createExtension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names))]),
  ];
}

function createExtension(extnID: string, value: object): x509.Extension {
  return new x509.Extension({ extnID, extnValue: new OctetString(AsnConvert.serialize(value)) });
}

/** Returns an extension marked as critical: a verifier that does not know it must reject the certificate. */
function createCriticalExtension(extnID: string, value: object): x509.Extension {
  const made = createExtension(extnID, value);
  made.critical = true;
  return made;
}
