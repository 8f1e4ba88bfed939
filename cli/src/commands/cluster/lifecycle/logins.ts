/** The SSH connections of one command: their addresses, their locks, and closing them. */
import type { Node } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { usageError } from '../../../errors/index.ts'
import {
  connectHost,
  lockServer,
  parseSshAddress,
  readBootId,
  readKnownHosts,
  type SshLoginValues,
  type SshTarget,
  sshLoginFlags,
  sshUrl,
} from '../../../servers/index.ts'
import { mutationFlags, repeated, type Session, texts } from '../../../verb/index.ts'

type Override = readonly [server: string, address: SshTarget]

/** Flags of the commands that log in to several servers. */
export const loginFlags = {
  ssh: repeated(
    'server=url',
    'SSH address of a server, by node name or IP address; may be repeated',
    parseOverride,
  ),
  identityFile: sshLoginFlags.identityFile,
  hostKey: texts('fingerprint', 'SSH host key to trust besides the saved ones; may be repeated'),
  ...mutationFlags,
} as const

/** Values of these flags. */
export interface LoginValues {
  readonly ssh: readonly Override[]
  readonly identityFile: string | undefined
  readonly hostKey: readonly string[]
  readonly dryRun: boolean
}

/** Connections that stay open until the command ends. */
export interface Logins extends Disposable {
  readonly values: SshLoginValues
  /** From --ssh only. */
  givenAddressOf(server: string): SshTarget | undefined
  /** From --ssh, or as saved for this server, or else its own address. */
  addressOf(name: string, address: string): Promise<SshTarget>
  connect(address: SshTarget): Promise<RemoteHost>
  /** Raises FAILED_PRECONDITION unless the server has the boot ID that the node last reported. */
  connectNode(node: Node): Promise<RemoteHost>
  /** Locks a server once, by whichever address it is reached. A dry run locks nothing. */
  lock(host: RemoteHost, name: string): Promise<void>
}

function parseOverride(text: string): Override {
  const [, server, url] = /^([^=]+)=(.+)$/.exec(text) ?? []
  if (server && url) return [server, parseSshAddress(url)]
  throw usageError(`"${text}" is not SERVER=URL, such as n1=ssh://admin@10.0.0.1`)
}

/** Connects to nothing yet. */
export function createLogins(session: Session, flags: LoginValues): Logins {
  const values = {
    identityFile: flags.identityFile,
    hostKey: undefined,
    trustedKeys: flags.hostKey,
  }

  const hosts = new Map<string, RemoteHost>()
  const failures = new Map<string, unknown>()
  const lockedBootIds = new Set<string>()
  const logins: Logins = {
    values,
    givenAddressOf: (server) => flags.ssh.find(([named]) => named === server)?.[1],
    async addressOf(name, address) {
      const given = logins.givenAddressOf(name) ?? logins.givenAddressOf(address)
      if (given) return given

      const known = await readKnownHosts(session.terminal)
      const saved =
        known.find(({ node }) => node === name) ??
        known.find(({ ssh }) => parseSshAddress(ssh).host === address)

      return saved ? parseSshAddress(saved.ssh) : { host: address }
    },
    async connect(address) {
      const url = sshUrl(address)
      if (failures.has(url)) throw failures.get(url)

      session.progress.show(`connecting to ${url}`)

      try {
        hosts.set(url, hosts.get(url) ?? (await connectHost(session, address, values)))
      } catch (error) {
        failures.set(url, error)
        throw error
      }

      return hosts.get(url)!
    },
    async connectNode({ meta, status }) {
      const name = meta?.name ?? ''
      const address = await logins.addressOf(name, status?.address ?? '')
      if (address.host === '') {
        throw new KeelsonError('NOT_FOUND', `no SSH address is known for ${name}`)
      }

      const host = await logins.connect(address)
      if ((await readBootId(host)) === status?.bootId) return host
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `another server answers at the SSH address of ${name}`,
        { details: [`pass --ssh ${name}=URL`] },
      )
    },
    async lock(host, name) {
      if (flags.dryRun) return

      const bootId = await readBootId(host)
      if (!lockedBootIds.has(bootId)) await lockServer(host, name)

      lockedBootIds.add(bootId)
    },
    [Symbol.dispose]() {
      for (const host of hosts.values()) host.close()
    },
  }

  return logins
}
