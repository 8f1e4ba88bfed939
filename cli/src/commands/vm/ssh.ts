/** `keelson vm ssh`: run the user's ssh through the API. */
import { type ExitCode, usageError } from '../../errors/index.ts'
import { inTenant, tenantFlag } from '../../noun/index.ts'
import {
  argument,
  defineVerb,
  optionalArguments,
  type Session,
  text,
  toggle,
} from '../../verb/index.ts'
import { readVm } from './read.ts'
import { CONNECT_MS, relayStdio } from './ssh-stdio.ts'
import { waitForStart } from './wait.ts'

/** `vm ssh`. */
export const ssh = defineVerb({
  name: 'ssh',
  summary: 'log in to a VM with your own ssh, through the API',
  description:
    'The VM needs an address on a Keelson network or, with KubeVirt, on the pod network, but no ' +
    'floating IP or security group rule. ' +
    'Waits up to 30 minutes for its SSH server. Arguments after -- go to ssh, whose exit code ' +
    'is returned. A live migration ends the connection.',
  args: {
    name: argument('name of the VM, optionally after user@', 'vm'),
    command: optionalArguments('ssh options and a remote command, after --'),
  },
  flags: {
    identityFile: text('file', 'private key to log in with', { complete: 'file' }),
    stdio: toggle("connect stdin and stdout to the VM's port 22, for use as a ProxyCommand"),
    tenant: tenantFlag,
  },
  examples: ['vm ssh web', 'vm ssh root@web -- uptime', 'vm ssh web -- -N -L 8080:localhost:80'],
  async run({ args, flags: { identityFile, stdio, tenant }, session }) {
    const at = args.name.lastIndexOf('@')
    const name = inTenant(tenant, args.name.slice(at + 1))
    if (stdio && args.command.length > 0) throw usageError('--stdio takes no command')

    await waitForStart({ ...session, givenTimeoutMs: session.givenTimeoutMs ?? CONNECT_MS }, name)
    if (stdio) return relayStdio(session, name)

    const { meta, spec, status } = await readVm(session, name)
    const cloudInit = (status?.rescue ?? spec)?.cloudInit
    const user = at > 0 ? args.name.slice(0, at) : cloudInit?.loginUser

    // ssh keeps the first value of an option, so omit those that the user passes.
    const passes = (pattern: RegExp): boolean =>
      leadingOptions(args.command).some((option) => pattern.test(option))

    const options = [
      `-oProxyCommand=${proxyCommand(session, name)}`,
      ...(passes(/^-oStrictHostKeyChecking/i) ? [] : ['-oStrictHostKeyChecking=accept-new']),
      ...(user && !passes(/^-(l|o[Uu]ser\b)/) ? ['-l', user] : []),
      ...(identityFile ? ['-i', identityFile] : []),
    ]

    // Host keys and shared connections are filed under this name, which no other system ever gets.
    const installed = status?.reinstalls ? `${meta?.uid}-${status.reinstalls}` : meta?.uid
    const host = `${status?.rescue?.instanceId ?? installed}.keelson`
    const { env, signal } = session.terminal
    const { token } = await session.target()
    const { runAttached } = await import('@keelson/shared/exec')
    const exitCode = await runAttached('ssh', [...options, host, ...args.command], {
      env: { ...env, KEELSON_TOKEN: token },
      signal,
    })
    if (exitCode === SSH_FAILED && user === cloudInit?.loginUser) {
      const { findLoginWarning } = await import('@keelson/shared/cloud-init')
      const warning = findLoginWarning(cloudInit)
      if (warning) session.progress.warn(warning)
    }

    session.endWith(exitCode as ExitCode)
  },
})

/** The exit code of ssh for its own errors, such as a refused login. */
const SSH_FAILED = 255

/** The options of ssh that take the next word as their value. */
const TAKES_VALUE = /^-[1246AaCfGgKkMNnqsTtVvXxYy]*[BbcDEeFIiJLlmOoPpQRSWw]$/

/** The ssh options before the remote command, each joined with its value. */
function leadingOptions(words: readonly string[]): readonly string[] {
  const [word = '', ...rest] = words
  if (!word.startsWith('-') || word === '--') return []

  const option = TAKES_VALUE.test(word) ? word + (rest.shift() ?? '') : word
  return [option, ...leadingOptions(rest)]
}

/** This program with the same cluster. The token goes through the environment instead. */
function proxyCommand({ contextFlags, givenTimeoutMs, terminal }: Session, name: string): string {
  const { ca, context, server } = contextFlags
  const timeout = givenTimeoutMs && `${Math.ceil(givenTimeoutMs / 1_000)}s`
  const flags = Object.entries({ ca, context, server, timeout }).flatMap(([flag, value]) =>
    value ? `--${flag}=${value}` : [],
  )

  // ssh expands "%" and passes the result to a shell.
  return [...(terminal.program ?? ['keelson']), 'vm', 'ssh', '--stdio', ...flags, name]
    .map((word) => `'${word.replaceAll("'", "'\\''").replaceAll('%', '%%')}'`)
    .join(' ')
}
