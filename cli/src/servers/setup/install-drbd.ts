/** Installs the DRBD 9 kernel module on a server, and checks the version that the kernel loads. */
import { createReadStream } from 'node:fs'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { aptInstall, ensurePackages, type LineListener } from '../ssh/index.ts'
import type { SurveyedServer } from './facts.ts'
import { hasDrbd9 } from './plan-drbd.ts'
import type { DrbdSource } from './record.ts'

/** LINBIT's package server. */
export const LINBIT_URL = 'https://packages.linbit.com'
/** The only signing key that APT accepts for it. */
export const LINBIT_KEY = '4E5385546726D13CB649872CFC05A31DB826FE48'

/** LINBIT's public suites are named after the Proxmox VE release on each Debian release. */
const LINBIT_SUITES: Readonly<Record<string, string>> = {
  'debian 12': 'proxmox-8',
  'debian 13': 'proxmox-9',
}
const KEYRING = '/etc/apt/keyrings/keelson-linbit.asc'
const UPLOADS = '/var/cache/keelson-drbd'

/** The module's source, with the local files for the source `package`. */
export interface DrbdChoice {
  readonly source: DrbdSource
  readonly files: readonly string[]
}

/** Raises FAILED_PRECONDITION unless the chosen version is loaded afterward. */
export async function installDrbd(
  host: RemoteHost,
  server: SurveyedServer,
  { files, source }: DrbdChoice,
  onLine: LineListener,
): Promise<void> {
  if (source !== '8.4' && !hasDrbd9(server)) {
    if (source === 'linbit') await addLinbitRepository(host, server.facts.release)
    const isUpload = source === 'package'
    const packages = isUpload ? await upload(host, files) : ['drbd-dkms', 'drbd-utils']
    if (!isUpload || (await dependOnDkms(host)))
      await installHeaders(host, server.survey.kernel, onLine)
    await aptInstall(host, packages, onLine)
    await host.run(`rm -rf ${UPLOADS}; depmod`)
  }
  const wanted = source === '8.4' ? '8.4' : '9'
  const output = await host.run(`exec 2>&1
    grep -qs '^${wanted}' /sys/module/drbd/version || { modprobe -r drbd; modprobe drbd; }
    echo "loaded version: $(cat /sys/module/drbd/version 2>/dev/null || echo none)"`)
  if (output.includes(`loaded version: ${wanted}.`)) return
  const remedy = server.facts.hasSecureBoot
    ? 'for Secure Boot, run mokutil --import /var/lib/dkms/mok.pub, reboot and enroll the key at the console'
    : `check that the module is built for Linux ${server.survey.kernel}, and that DRBD is not in use`
  throw new KeelsonError('FAILED_PRECONDITION', `the kernel does not load DRBD ${wanted}`, {
    details: [...output.trim().split('\n'), remedy],
  })
}

async function addLinbitRepository(host: RemoteHost, release: string): Promise<void> {
  const source = `${LINBIT_URL}/public ${LINBIT_SUITES[release]} drbd-9`
  await host.run(`set -e; umask 022
    mkdir -p /etc/apt/keyrings && rm -f ${KEYRING}.new
    /usr/lib/apt/apt-helper download-file ${LINBIT_URL}/package-signing-pubkey.asc ${KEYRING}.new
    mv ${KEYRING}.new ${KEYRING}
    echo 'deb [signed-by=${KEYRING},${LINBIT_KEY}] ${source}' >/etc/apt/sources.list.d/keelson-linbit.list`)
}

async function upload(host: RemoteHost, files: readonly string[]): Promise<string[]> {
  const paths = files.map((_, index) => `${UPLOADS}/${index}.deb`)
  await host.run(`rm -rf ${UPLOADS} && mkdir ${UPLOADS}`)
  for (const [index, file] of files.entries())
    await host.run(`cat >${paths[index]}`, { input: createReadStream(file) })
  return paths
}

async function dependOnDkms(host: RemoteHost): Promise<boolean> {
  const depends = await host.run(`for file in ${UPLOADS}/*; do dpkg-deb -f $file Depends; done`)
  return /\bdkms\b/.test(depends)
}

/** The metapackage makes DKMS build the module for future kernels too. */
async function installHeaders(
  host: RemoteHost,
  kernel: string,
  onLine: LineListener,
): Promise<void> {
  const flavors = /(?:cloud-|rt-)?(?:amd64|arm64)$/.exec(kernel) ?? []
  try {
    await ensurePackages(
      host,
      [kernel, ...flavors].map((name) => `linux-headers-${name}`),
      onLine,
    )
  } catch (error) {
    const { code, details } = KeelsonError.from(error)
    throw new KeelsonError(code, `cannot install the headers of Linux ${kernel}`, {
      details: [...details, 'Debian removes old headers; run apt full-upgrade and reboot'],
    })
  }
}
