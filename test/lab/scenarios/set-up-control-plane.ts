/**
 * Runs only the control plane steps of `cluster init`, on the containers' workstation:
 * `set-up-control-plane.ts RELEASE NAME=ADDRESS[=witness]...`. Saves the CLI context.
 */
import { readFile, writeFile } from 'node:fs/promises'
import {
  type ControlPlaneServer,
  findRelease,
  lockServer,
  setUpControlPlane,
} from '@keelson/cli/servers'
import type { Session } from '@keelson/cli/verb'
import { connectSsh } from '@keelson/shared/exec'
import { systemClock } from '@keelson/shared/runtime'

const [file, ...given] = process.argv.slice(2)
const { signal } = new AbortController()
const session = {
  terminal: { clock: systemClock, signal, directory: '.' },
  progress: { show: (_text: string): void => undefined },
  givenTimeoutMs: 180_000,
} as Session

async function connect(text: string): Promise<ControlPlaneServer> {
  const [name = '', address = '', witness] = text.split('=')
  const path = '.ssh/id_ed25519'
  const identities = [{ path, content: await readFile(path, 'utf8') }]
  const host = await connectSsh(
    { user: 'root', host: address, port: 22 },
    { identities, isTrusted: async () => true, connectTimeoutMs: 20_000, signal },
  )

  await lockServer(host, name)
  return { name, address, host, role: witness ? 'witness' : 'coordinator' }
}

const members = await Promise.all(given.map(connect))
const { authorityPem, changed, servers, token } = await setUpControlPlane(session, members, {
  release: await findRelease(session, file),
  report: (server, text) => process.stderr.write(`${server}: ${text}\n`),
})

const contexts = [{ name: 'default', servers, authority: authorityPem, token }]
await writeFile('.config/keelson/config.yaml', JSON.stringify({ contexts }), { mode: 0o600 })
process.stdout.write(changed ? 'changed' : 'unchanged')
for (const { host } of members) host.close()
