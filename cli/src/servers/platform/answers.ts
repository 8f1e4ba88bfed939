/** Declares the operator's choices for `platform install`. */
import { usageError } from '../../errors/index.ts'
import { type Arguments, choice, type Invocation, text, valueFlag } from '../../verb/index.ts'
import { checkCidr, subnetOf } from '../setup/index.ts'

/** Where the programs come from. */
export const downloadFlags = {
  from: text('directory', 'directory with the programs, and image archives in images/', {
    complete: 'file',
  }),
  mirror: valueFlag('url', 'download https://HOST/PATH from URL/HOST/PATH instead', checkMirror),
  checksums: text('file', 'output of sha256sum for programs that you built yourself', {
    complete: 'file',
  }),
}

/** The choices of `platform install`, which are also the keys of its answers file. */
export const platformFlags = {
  domain: valueFlag('name', "base domain of the tenants' apps", checkDomain),
  podSubnet: valueFlag('cidr', 'addresses of pods (default: 10.244.0.0/16)', checkSubnet),
  serviceSubnet: valueFlag('cidr', 'addresses of Services (default: 10.96.0.0/16)', checkSubnet),
  storageClass: choice(
    ['replicated', 'local'],
    'default StorageClass (default: replicated, or local on one node)',
  ),
  ...downloadFlags,
}

/** Values of `downloadFlags`. */
export type DownloadAnswers = Invocation<Arguments, typeof downloadFlags>['flags']
/** Values of `platformFlags`. */
export type PlatformAnswers = Invocation<Arguments, typeof platformFlags>['flags']

function checkSubnet(given: string): string {
  const length = Number(checkCidr(given).split('/')[1])
  if (length >= 12 && length <= 24) return subnetOf(given)
  throw usageError(`"${given}" must have a prefix length from /12 to /24`)
}

function checkDomain(given: string): string {
  const isLabel = (label: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/i.test(label)
  if (given.length <= 253 && given.split('.').every(isLabel)) return given.toLowerCase()
  throw usageError(`"${given}" is not a domain name such as example.org`)
}

function checkMirror(given: string): string {
  if (/^https?:$/.test(URL.parse(given)?.protocol ?? '')) return given.replace(/\/+$/, '')
  throw usageError(`"${given}" is not an HTTP or HTTPS URL`)
}
