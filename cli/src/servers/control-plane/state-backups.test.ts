/** Updates the state backup's service through a real sshd, with a systemctl that only records. */
import { connectSsh } from '@keelson/shared/exec'
import { startIsolatedSshServer } from '@keelson/shared/testing'
import { afterAll, beforeEach, expect, it } from 'vitest'
import { updateStateBackups } from './state-backups.ts'

const SERVICE = '/etc/systemd/system/keelson-state-backup.service'

const server = await startIsolatedSshServer(
  `mkdir -p /run/bin /etc/systemd/system
  echo 'echo "$@" >>/run/calls' >/run/bin/systemctl
  chmod +x /run/bin/systemctl`,
  'SetEnv HOME=/run PATH=/run/bin:/usr/bin:/bin',
)

const host = await connectSsh(server.address, {
  identities: [{ path: server.keyFile, content: server.privateKey }],
  isTrusted: async ({ fingerprint }) => fingerprint === server.fingerprint,
  connectTimeoutMs: 60_000,
  signal: new AbortController().signal,
})

beforeEach(async () => {
  await host.run(`rm -f ${SERVICE}; : >/run/calls`)
})
afterAll(async () => {
  host.close()
  await server.stop()
})

it("replaces an earlier release's service, and does not enable its timer", async () => {
  await host.run(`echo 'ExecStart=keelson cluster backup file' >${SERVICE}`)
  await updateStateBackups(host)

  expect(await host.run(`cat ${SERVICE}`)).toContain('keelson cluster backup create $$file')
  expect((await host.run('cat /run/calls')).trim()).toBe('daemon-reload')
})

it.each([
  ['absent', 'true', `[ ! -e ${SERVICE} ]`],
  ['masked', `ln -s /dev/null ${SERVICE}`, `[ -L ${SERVICE} ]`],
])('leaves a service that is %s as it is', async (_, prepare, check) => {
  await host.run(prepare)
  await updateStateBackups(host)

  expect(await host.run(`if ${check}; then echo unchanged; fi`)).toContain('unchanged')
})
