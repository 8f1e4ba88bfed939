/**
 * Installs migration certificates in /etc/pki/qemu, where QEMU reads them at the start of a
 * migration. It is libvirt's default and allowed by its AppArmor profile, so nodes need no
 * configuration. All VMs share the directory, so one migration at a time leases it, until its QEMU
 * has loaded the files.
 */
import { chmod, chown, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { DH_PARAMETERS_PEM, type MigrationCredentials } from '@keelson/shared/pki'

/** A node's certificate directory. */
export interface TlsDirectory {
  /** Throws ABORTED while another migration holds the lease. */
  lease(): TlsLease
}

/** Exclusive use of the directory. */
export interface TlsLease {
  /** Throws FAILED_PRECONDITION if the administrator has set up QEMU's TLS differently. */
  install(role: 'server' | 'client', credentials: MigrationCredentials): Promise<void>
  /** Removes the files. Idempotent, and never throws. */
  release(): Promise<void>
}

const DIRECTORY = '/etc/pki/qemu'
const CONFIG = '/etc/libvirt/qemu.conf'
/** libvirtd gives this directory to the user that runs QEMU. */
const QEMU_HOME = '/var/lib/libvirt/qemu'
/** Marks the files that the agent may delete. PEM parsers skip it. */
const HEADER = '# Temporary file of keelson-agent\n'
const REQUIRED_SETTINGS = { cert_dir: DIRECTORY, verify: '1' }

/**
 * Guards QEMU's certificate directory, which all VMs of the node share, so that only one migration
 * at a time can lease it and install certificates. `root` is the root of libvirt's file system.
 */
export function openTlsDirectory(root: string): TlsDirectory {
  let isLeased = false
  return {
    lease() {
      if (isLeased) throw new KeelsonError('ABORTED', 'another migration is still starting')

      isLeased = true
      let released: Promise<void> | undefined

      const release = async (): Promise<void> => {
        // A failure is ignored here: the next `install` repeats the removal, and reports the error.
        await removeOwnFiles(join(root, DIRECTORY)).catch(() => undefined)
        isLeased = false
      }

      return {
        install: (role, credentials) => install(root, role, credentials),
        release: () => (released ??= release()),
      }
    },
  }
}

/**
 * Writes a migration's certificates and key to QEMU's certificate directory, readable only by
 * QEMU's user. Throws FAILED_PRECONDITION if the administrator has other TLS settings or
 * certificates there.
 */
async function install(
  root: string,
  role: 'server' | 'client',
  credentials: MigrationCredentials,
): Promise<void> {
  checkSettings(await readFile(join(root, CONFIG), 'utf8'))
  const { gid, uid } = await stat(join(root, QEMU_HOME))
  const directory = join(root, DIRECTORY)

  // QEMU must be able to enter new directories whatever the agent's umask.
  for (const path of [join(directory, '..'), directory]) {
    const createdPath = await mkdir(path, { recursive: true })
    if (createdPath) await chmod(path, 0o755)
  }

  // Clear out the files of an earlier migration. Any PEM file that remains is the administrator's.
  const [foreign] = await removeOwnFiles(directory)
  if (foreign !== undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `${DIRECTORY}/${foreign} is not Keelson's file`)
  }

  const files = {
    'ca-cert.pem': credentials.authorityPem,
    [`${role}-cert.pem`]: credentials.certificatePem,
    [`${role}-key.pem`]: credentials.privateKeyPem,
    ...(role === 'server' && { 'dh-params.pem': DH_PARAMETERS_PEM }),
  }

  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(directory, name), HEADER + text, { flag: 'wx', mode: 0o400 })
    await chown(join(directory, name), uid, gid)
  }
}

/**
 * Throws unless the TLS settings in the text of qemu.conf are unset or have the required values.
 * With other values, QEMU would ignore the agent's certificates or accept any client.
 */
function checkSettings(config: string): void {
  for (const [name, required] of Object.entries(REQUIRED_SETTINGS)) {
    // Captures the key and value of a line such as: migrate_tls_x509_verify = 1
    const find = (scope: string): RegExpExecArray | null =>
      new RegExp(`^\\s*(${scope}_tls_x509_${name})\\s*=\\s*["']?([^"'\\s#]*)`, 'm').exec(config)

    // A migrate_tls_* setting overrides the corresponding default_tls_* setting.
    const setting = find('migrate') ?? find('default')
    if (!setting) continue

    const [, key, value = ''] = setting

    // A directory may be written with a trailing slash.
    if (value.replace(/\/$/, '') !== required) {
      throw new KeelsonError('FAILED_PRECONDITION', `${key} in ${CONFIG} is not ${required}`)
    }
  }
}

/** Deletes the agent's PEM files, and returns the names of all other PEM files. */
async function removeOwnFiles(directory: string): Promise<readonly string[]> {
  const foreign: string[] = []
  for (const name of await readdir(directory)) {
    if (!name.endsWith('.pem')) continue

    const text = await readFile(join(directory, name), 'utf8')
    // The agent's files start with `HEADER`, or are empty if a power cut interrupted the write.
    if (text === '' || text.startsWith(HEADER)) await rm(join(directory, name))
    else foreign.push(name)
  }

  return foreign
}
