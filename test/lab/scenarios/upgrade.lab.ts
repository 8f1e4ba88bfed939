/** `cluster upgrade` of three coordinators and a node of release 0.4.0, while a guest writes. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import manifest from '../../../package.json' with { type: 'json' }
import { createFirstVm, type GuestSite, initCluster, startGuestSite } from './guest-site.ts'

const OLD_CLI = join(process.env.KEELSON_PARTS ?? '/nonexistent', 'keelson-0.4.0/keelson')
const SERVERS = ['a', 'b', 'c']

/** Syncs one numbered sector a second, behind the image, until /stop exists or a write fails. */
const WRITE = `trap "" HUP; n=1
  while [ ! -e /stop ] && echo $n | dd of=/dev/vda seek=$((65536 + n)) conv=sync,fsync status=none
  do echo $n; n=$((n + 1)); sleep 1; done >/synced 2>&1 </dev/null &`

const READ = 'dd if=/dev/vda iflag=direct bs=1M skip=32 count=4 | tr -d "\\0"'
const BOOT_ID = 'cat /proc/sys/kernel/random/boot_id'

describe.runIf(existsSync(OLD_CLI))('a cluster of release 0.4.0', { timeout: 1_800_000 }, () => {
  let site: GuestSite
  let bootId: string

  const inGuest = (script: string, cli?: string) => site.keelson(`vm ssh web -- '${script}'`, cli)
  const lastSynced = async (cli?: string) => Number(await inGuest('tail -n 1 /synced', cli))

  async function versions(cli?: string): Promise<string[]> {
    const coordinators = await site.keelson('cluster coordinator list', cli)
    const agents = await site.keelson('node list -o wide', cli)
    return `${coordinators}${agents}`.match(/(?<= )0\.\d+\.\d+(?=\s)/g) ?? []
  }

  beforeAll(async () => {
    site = await startGuestSite(SERVERS)
  })
  afterAll(() => site?.stop())

  it('is set up by its own CLI, and runs a writing guest', async () => {
    await initCluster(site, OLD_CLI)

    for (const name of SERVERS.slice(1)) {
      await site.keelson(`cluster coordinator add ${site.server(name).url}`, OLD_CLI)
    }

    await createFirstVm(site, OLD_CLI)

    bootId = await inGuest(BOOT_ID, OLD_CLI)
    await inGuest(WRITE, OLD_CLI)

    await expect.poll(() => lastSynced(OLD_CLI)).toBeGreaterThan(0)
    expect(await versions(OLD_CLI)).toEqual(Array(SERVERS.length + 1).fill('0.4.0'))
  })

  it('upgrades all coordinators and the agent while the guest keeps writing', async () => {
    await site.keelson('cluster upgrade')

    expect(await versions()).toEqual(Array(SERVERS.length + 1).fill(manifest.version))
    expect(await inGuest(BOOT_ID)).toBe(bootId)
    await expect.poll(() => lastSynced()).toBeGreaterThan(await lastSynced())
    await site.keelson('cluster verify')
  })

  it('has every acknowledged write after the new agent restarts the VM', async () => {
    const acknowledged = await inGuest('touch /stop; sleep 5; cat /synced')

    await site.keelson('vm stop web')
    await site.keelson('vm start web')

    expect(await inGuest(BOOT_ID)).not.toBe(bootId)
    expect(acknowledged).toMatch(/^(\d+\n){10,}$/)
    expect(await inGuest(READ, OLD_CLI)).toBe(acknowledged)
  })
})
