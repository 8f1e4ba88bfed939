/** `keelson console`: open the web console with a sign-in link. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { ClusterServiceService } from '@keelson/shared/api'
import { createLocalRunner } from '@keelson/shared/exec'
import type { Terminal } from '../../terminal/index.ts'
import { defineVerb, negatable, type Session } from '../../verb/index.ts'

const PATIENCE_MS = 10_000
/** Variables by which a browser finds its screen and its user. */
const FOR_BROWSERS = [
  'HOME',
  'DISPLAY',
  'WAYLAND_DISPLAY',
  'XAUTHORITY',
  'XDG_RUNTIME_DIR',
  'BROWSER',
]

/** The noun, which is a verb. */
export const webConsole = defineVerb({
  name: 'console',
  summary: 'open the web console in a browser, signed in',
  description:
    'The sign-in link works once and expires after a minute; the session lasts 12 hours. You ' +
    'can open the link on any computer that reaches the coordinator. Browsers show a ' +
    'certificate warning unless they trust the cluster CA.',
  flags: { open: negatable('print the sign-in link without opening a browser') },
  examples: ['console', 'console --no-open', 'console -o json'],
  async run({ flags, session }) {
    const client = await session.client()
    const { code, expiresAt } = await client.call(ClusterServiceService.createSignInCode, {})
    const url = `https://${await serverOf(session)}/#/sign-in/${code}`
    const isOpen =
      flags.open && session.terminal.stdout.isTTY && (await open(url, session.terminal))

    await session.print({
      json: { url, expiresAt: expiresAt?.toISOString() },
      names: [url],
      human: () => `${isOpen ? 'The console opens in your browser. Or open:\n' : ''}${url}\n`,
    })
  },
})

/** The coordinator that leads, by the address that the user has of it; else the first. */
async function serverOf(session: Session): Promise<string> {
  const servers = await session.servers()
  if (servers.length === 1) return servers[0]!

  const client = await session.client()
  const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
  return servers.find((server) => server === status?.leader) ?? servers[0]!
}

/** Process arguments are visible to all local users, so the link is passed in a file. */
async function open(url: string, { env, homeDirectory, signal }: Terminal): Promise<boolean> {
  const isMac = process.platform === 'darwin'
  if (!isMac && !env.DISPLAY && !env.WAYLAND_DISPLAY) return false

  const directory = join(homeDirectory, '.cache/keelson')
  const path = join(directory, 'console.html')
  await mkdir(directory, { recursive: true, mode: 0o700 })
  await writeFile(path, `<meta http-equiv="refresh" content="0; url=${url}">\n`, { mode: 0o600 })

  const opened = createLocalRunner().run({
    file: isMac ? 'open' : 'xdg-open',
    args: [pathToFileURL(path).href],
    signal,
    env: Object.fromEntries(FOR_BROWSERS.flatMap((name) => (env[name] ? [[name, env[name]]] : []))),
    timeoutMs: PATIENCE_MS,
    failureCode: 'UNAVAILABLE',
  })

  return opened.then(
    () => true,
    () => false,
  )
}
