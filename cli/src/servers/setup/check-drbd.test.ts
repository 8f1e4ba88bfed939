/** The real APT, with local repositories in place of Debian's and LINBIT's. */
import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { chmod, mkdtempDisposable, readFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { DRBD_BUILD_TOOLS } from '../host/index.ts'
import { checkDrbdSource } from './check-drbd.ts'

/** Builds both repositories and the server's /etc/apt, and prints the signing key's fingerprint. */
const BUILD = `set -e
  mkdir -p debian ca/DEBIAN ca/usr/share/ca-certificates/mozilla apt/apt.conf.d certs
  cat >ca/usr/share/ca-certificates/mozilla/test.crt
  describe() { printf 'Package: %s\\nVersion: 99\\nArchitecture: all\\nDescription: a\\n' $1; }
  entry() { describe $1; printf 'Filename: ./ca.deb\\nSize: %s\\nSHA256: %s\\n\\n' $size $sum; }
  describe ca-certificates >ca/DEBIAN/control
  dpkg-deb -b ca debian/ca.deb >/dev/null 2>&1
  size=$(stat -c %s debian/ca.deb) sum=$(sha256sum <debian/ca.deb | cut -c1-64)
  for name in $DEBIAN; do entry $name; done >debian/Packages
  echo "deb [trusted=yes] file:$PWD/debian ./" >apt/sources.list
  echo 'Dir::State::status "/dev/null"; Acquire::https::Proxy "DIRECT";' >apt/apt.conf

  suite=linbit/public/dists/proxmox-9 index=drbd-9/binary-$(dpkg --print-architecture)/Packages
  mkdir -p $suite/\${index%/*} -m 700 gnupg; chmod -R a+rX linbit
  { entry drbd-dkms; entry drbd-utils; } >$suite/$index
  export GNUPGHOME=$PWD/gnupg
  gpg -q --batch --passphrase '' --quick-generate-key test ed25519 2>/dev/null
  gpg --export --armor >linbit/package-signing-pubkey.asc
  printf 'Suite: proxmox-9\\nDate: %s\\nSHA256:\\n %s %s %s\\n' "$(date -uR)" \\
    $(sha256sum <$suite/$index | cut -c1-64) $(stat -c %s $suite/$index) $index |
    gpg --clearsign >$suite/InRelease
  gpg --list-keys --with-colons 2>/dev/null | awk -F: '$1 == "fpr" { print $10 }'
  gpgconf --kill gpg-agent`

/** A server that trusts no CA, and knows only the test's APT sources. */
function hostIn(directory: string): RemoteHost {
  const mounts = `mount --bind ${directory}/apt /etc/apt && mount --bind ${directory}/certs /etc/ssl/certs || exit`
  return {
    run: (script) =>
      new Promise((resolve, reject) =>
        execFile('unshare', ['--mount', 'sh', '-c', `${mounts}\n${script}`], (error, out, err) => {
          if (!error) resolve(out)
          else reject(new KeelsonError('UNKNOWN', 'failed', { details: err.trim().split('\n') }))
        }),
      ),
    close: () => undefined,
  }
}

it.each([
  ['borrows the package from APT', ['ca-certificates'], []],
  ['names the package if APT lacks it', [], [expect.stringContaining('install ca-certificates')]],
])('the check of a server without ca-certificates %s', async (_, offered, problems) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-apt-test-'))
  await chmod(directory.path, 0o755)

  const options = { clock: systemClock, rng: systemRng }
  const ca = await loadAuthority(await createAuthority({ name: 'test', ...options }), options)
  const packages = [...offered, ...DRBD_BUILD_TOOLS, 'linux-headers-6.0']
  const key = execFileSync('sh', ['-c', BUILD], {
    cwd: directory.path,
    env: { PATH: process.env.PATH, DEBIAN: packages.join(' ') },
    input: ca.certificatePem,
    encoding: 'utf8',
  }).trim()

  const { certificatePem: cert, privateKeyPem } = await issueServerCertificate(ca, {
    commonName: 'linbit',
    dnsNames: ['localhost'],
    ipAddresses: [],
    validForMs: 3_600_000,
  })

  await using server = createServer({ cert, key: privateKeyPem }, ({ url = '' }, response) =>
    readFile(join(directory.path, 'linbit', url)).then(
      (content) => response.end(content),
      () => response.writeHead(404).end(),
    ),
  )

  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `https://localhost:${(server.address() as AddressInfo).port}`
  const found = await checkDrbdSource(
    hostIn(directory.path),
    { kernel: '6.0', release: 'debian 13' },
    { source: 'linbit', repository: { url, key }, files: [], allowsSpaas: false },
  )

  expect(found).toEqual(problems)
})
