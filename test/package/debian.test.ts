/** The Debian packages on a host: from nothing to a volume, an upgrade, and away again. */
import { execFile } from 'node:child_process'
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type TemporaryDirectory, temporaryDirectory } from '../programs/index.ts'
import { type Machine, startMachine } from './machine.ts'

const BUILD = join(import.meta.dirname, '../../deploy/deb/build')

const keelson = 'KEELSON_CONFIG=/var/lib/keelson/config.yaml keelson'
const untilServed = `until ${keelson} cluster status >/dev/null 2>&1; do sleep 0.2; done`
const untilOnline = `until ${keelson} node list | grep -q Online; do sleep 0.2; done`

let directory: TemporaryDirectory
let host: Machine
beforeAll(async () => {
  directory = await temporaryDirectory()
  await promisify(execFile)(BUILD, [directory.path])
  host = await startMachine()
  await host.bring(...globSync(join(directory.path, '*.deb')))
  // The image of the host may have to be built.
}, 900_000)
afterAll(async () => {
  await host?.[Symbol.asyncDispose]()
  await directory[Symbol.asyncDispose]()
})

it('the Debian packages install, start the configured services, and keep the data of existing volumes in an upgrade', async () => {
  const state = () => host.sh('systemctl is-active keelson-coordinator keelson-agent')

  expect(await host.ok('dpkg -i *.deb')).toMatch(/keelson-agent starts when .*agent.env says how/)
  expect((await state()).output).toBe('inactive\ninactive')

  await host.ok(`
    echo 'OPTIONS=--advertise 127.0.0.1' >/etc/keelson/coordinator.env
    systemctl enable --now keelson-coordinator`)
  await host.ok(`
    ${untilServed}
    ${keelson} cluster join-token create -o json | sed -n 's/.*"token": *"\\(.*\\)".*/\\1/p' >/etc/keelson/join-token
    echo 'KEELSON_SERVER=127.0.0.1:7443' >/etc/keelson/agent.env
    echo 'OPTIONS=--node n1 --join-token-file /etc/keelson/join-token' >>/etc/keelson/agent.env
    systemctl enable --now keelson-agent
    ${untilOnline}
    mkdir /srv/pool
    ${keelson} pool create local --node n1 --kind FILE_THIN --path /srv/pool
    ${keelson} volume create data --size 64MiB`)

  const device = 'readlink -f /run/keelson/volumes/data'
  const before = await host.ok(device)
  expect(before).toMatch(/^\/dev\/loop\d+$/)
  await host.ok(`echo precious | dd of=${before} conv=notrunc oflag=sync status=none`)

  // Nothing listens at the BMC's address, which the fencer can only report once it is connected.
  const fenced = await host.ok(`
    cd /etc/keelson/fencer && umask 027
    ${keelson} cluster token create --user fencer --role fencer | sed -n 's/^Token: *//p' >token
    sed -n '/-BEGIN/,/-END/s/^ *//p' /var/lib/keelson/config.yaml >ca.pem
    echo 'nodes: { n1: { address: "redfish://127.0.0.1:${await freePort()}/Systems/1", username: a, password: b } }' >bmcs.yaml
    echo 'OPTIONS=--name f1' >/etc/keelson/fencer.env
    systemctl enable --now keelson-fencer
    until ${keelson} node power status | grep redfish; do sleep 0.5; done
    test -x /opt/keelson/deploy/bin/ipmitool-env && ! runuser -u keelson cat bmcs.yaml`)

  expect(fenced).toContain('fencer f1: cannot connect to the BMC')

  const pids = 'systemctl show -P MainPID keelson-coordinator keelson-agent | xargs'
  const old = (await host.ok(pids)).split(' ')
  await host.ok('dpkg -i *.deb')
  expect((await state()).output).toBe('active\nactive')
  for (const pid of (await host.ok(pids)).split(' ')) expect(old).not.toContain(pid)
  await host.ok(untilOnline)
  expect(await host.ok(`head -c 8 $(${device})`)).toBe('precious')
  expect(await host.ok(device)).toBe(before)

  await host.ok('dpkg -r keelson keelson-agent keelson-fencer')
  expect((await state()).output).toBe('inactive\ninactive')
  expect(await host.ok(`head -c 8 ${before}; ls /etc/keelson`)).toMatch(/precious[\s\S]*agent.env/)

  const purged = await host.ok(
    'rm /etc/keelson/join-token; dpkg -P keelson keelson-agent keelson-fencer',
  )

  expect(purged).toMatch(/\/var\/lib\/keelson stays[\s\S]*\/var\/lib\/keelson-agent stays/)
  expect(await host.ok('find /opt /etc /usr -name "*keelson*"')).toBe('')
  await host.ok(`losetup -d ${before}`)
})

it('installs the agent on a node with the packaged CLI, and lets the agent package take over', async () => {
  await host.ok(`
    rm -rf /var/lib/keelson /var/lib/keelson-agent
    mkdir /etc/keelson
    echo 'OPTIONS=--advertise 127.0.0.1' >/etc/keelson/coordinator.env
    dpkg -i keelson_*.deb
    ${untilServed}
    ssh-keygen -q -t ed25519 -N '' -f key
    install -D key.pub .ssh/authorized_keys`)

  const shown = await host.ok('ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')
  const login = `--identity-file key --host-key ${shown.split(' ')[1]}`
  const server = '--coordinator 127.0.0.1:7443'
  const enrolled = `${keelson} node add ssh://root@127.0.0.1 --agent-only --name n2 ${server} ${login}`
  expect(await host.ok(enrolled)).toMatch(/^n2 +Online/m)
  await host.ok('dpkg -i keelson-agent_*.deb')
  expect(await host.ok(`systemctl is-active keelson-agent; ${untilOnline}`)).toBe('active')

  const upgraded = await host.ok(`${keelson} node upgrade n2 ${login}`)
  expect(upgraded).toContain('node/n2 has this agent already')
})
