/** The watchdog service under real systemd and the agent's unit, with fake guests and drbdsetup. */

import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'
import { build } from 'rolldown'
import { expect, it, onTestFinished } from 'vitest'
import { startContainers } from '../containers.ts'

const UNIT = join(import.meta.dirname, '../../../deploy/systemd/keelson-agent.service')
const POLLING = { timeout: 120_000, interval: 500 }

const INSTALL = `set -e
  mkdir -p /opt/keelson-agent /etc/keelson
  touch /etc/keelson/agent.env
  cd /root
  printf '#!/bin/sh\\nexec /root/node /root/agent.mjs "$@"\\n' >/opt/keelson-agent/keelson-agent
  printf '#!/bin/sh\\ncat /root/events\\n' >/usr/sbin/drbdsetup
  chmod +x /opt/keelson-agent/keelson-agent /usr/sbin/drbdsetup
  cp /bin/sh qemu-system-x86
  for vm in web db; do
    echo "exists device name:$vm-root volume:0 disk:UpToDate client:no quorum:yes" >>events
    systemd-run -q --unit=$vm /root/qemu-system-x86 -c 'sleep infinity && true' guest=$vm,
  done
  systemctl daemon-reload`

it('the watchdog runs on without the agent, is restarted if it hangs, and kills only the VM that has lost quorum', async () => {
  const containers = await startContainers({ names: ['s1'] })
  onTestFinished(containers.stop)

  const host = containers.server('s1')

  await build({
    input: join(import.meta.dirname, 'watchdog-agent.ts'),
    platform: 'node',
    external: ['ssh2'],
    logLevel: 'silent',
    output: { file: join(host.root, 'root/agent.mjs'), codeSplitting: false },
  })
  await copyFile(process.execPath, join(host.root, 'root/node'))
  await copyFile(UNIT, join(host.root, 'etc/systemd/system/keelson-agent.service'))
  await host.ok(INSTALL)

  const show = (property: string) => host.ok(`systemctl show -P ${property} keelson-watchdog`)
  const guests = () => host.ok('systemctl is-active web db | xargs')

  async function expectNewWatchdogAfter(command: string): Promise<void> {
    const before = await show('InvocationID')
    await host.ok(command)
    await expect.poll(() => show('InvocationID'), POLLING).not.toBe(before)
    await expect.poll(() => show('SubState'), POLLING).toBe('running')
    expect(await guests()).toBe('active active')
  }

  await expectNewWatchdogAfter('systemctl start keelson-agent')
  await expectNewWatchdogAfter('systemctl restart keelson-agent')
  await host.ok('systemctl stop keelson-agent')
  await expectNewWatchdogAfter('systemctl kill -s STOP keelson-watchdog')

  await host.ok(`sed -i '/web-root/s/quorum:yes/quorum:no/' /root/events`)
  await expect.poll(guests, POLLING).toBe('failed active')
  await expect.poll(() => host.ok('journalctl -u keelson-watchdog'), POLLING).toContain('VM killed')
}, 900_000)
