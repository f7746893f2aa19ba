/**
 * An upgrade normally keeps the values that a chart has generated for a Secret, such as random passwords. This module
 * identifies the exceptions, which are generated again: certificates, times and salted hashes.
 * @module
 */
import { X509Certificate } from "node:crypto";
import { isObject } from "../../../base/json/mod.ts";
import type { GeneratedValue } from "../engine/contract.ts";

const TIME = /^(now|ago) /;
const SALTED = /^(bcrypt|htpasswd|encryptAES) /;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Selects the generated values that an upgrade renews: certificates with their keys, times and salted hashes. A
 * certificate would otherwise expire, and the password behind a salted hash may have changed.
 */
export function selectRenewed(generated: readonly GeneratedValue[]): GeneratedValue[] {
  const keys = new Set(generated.flatMap(({ value }) => isObject(value) ? [value.Key] : []));
  return generated.filter(({ call, value }) =>
    isObject(value) || keys.has(value) || TIME.test(call) || SALTED.test(call)
  );
}

/**
 * Whether two renders of a chart passed the same text to a salting function such as `bcrypt`. If so, the text comes
 * from the chart's inputs, because a random password would differ between the renders.
 */
export function saltsInput(first: readonly GeneratedValue[], second: readonly GeneratedValue[]): boolean {
  const calls = new Set(second.map(({ call }) => call));
  return first.some(({ call }) => SALTED.test(call) && calls.has(call));
}

/**
 * Whether the certificates in the two texts differ in subject, issuer, alternative names or lifetime. Returns false if
 * either text has no certificate.
 */
export function haveOtherCertificates(text: string, earlier: string): boolean {
  const [wanted, found] = [text, earlier].map((one) => one.match(CERTIFICATE)?.map(describeCertificate).join());
  return wanted !== undefined && found !== undefined && wanted !== found;
}

function describeCertificate(pem: string): string {
  try {
    const { subject, issuer, subjectAltName, validFrom, validTo } = new X509Certificate(pem);
    const days = Math.round((Date.parse(validTo) - Date.parse(validFrom)) / 86_400_000);
    return [subject, issuer, subjectAltName, days].join("\n");
  } catch {
    return pem;
  }
}
