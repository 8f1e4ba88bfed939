/** The manifest of a VM whose disk has migrated, or whose guest has booted. */
import { expect, it } from 'vitest'
import { startCluster } from './cluster.ts'

it("after a disk migrates to another storage class, the VM's export shows the new class and the old manifest still matches", async () => {
  await using cluster = await startCluster()

  for (const name of ['slow', 'fast']) {
    await cluster.ok(`pool create ${name} --node sim-a-01 --kind FILE_THIN --path /srv/${name}`)
    await cluster.ok(`class create ${name} --replicas 1 --pool ${name}`)
  }

  await cluster.ok('vm create db --halted --cpu 1 --memory 1GiB --disk 1GiB,name=root,class=slow')
  await expect.poll(() => cluster.ok('volume list')).toContain('Ready')

  const before = await cluster.ok('export vm')

  await cluster.ok('volume migrate db-root --class fast')
  await cluster.ok('class delete slow')

  const after = await cluster.ok('export vm')
  expect(after).not.toContain('slow')

  const onlyClass = after.replace(/^ *(pool|replicas): .*\n/gm, '')
  for (const manifest of [before, after, onlyClass]) {
    expect(await cluster.ok('apply', manifest)).toContain('is as it should be')
  }

  const { spec } = await cluster.show('vm', 'db')
  await cluster.ok('vm update db', JSON.stringify(spec).replaceAll('slow', 'fast'))
  expect(JSON.stringify((await cluster.show('vm', 'db')).spec)).not.toContain('slow')
})

it('"keelson apply" warns about user data that an already booted guest will not run', async () => {
  await using cluster = await startCluster()

  const manifest = (userData: string): string => {
    const spec = {
      compute: { vcpus: 1, memoryBytes: 2 ** 30 },
      cloudInit: { userData },
      disks: [{ name: 'root', newVolume: { spec: { sizeBytes: '1GiB', replicas: 1 } } }],
    }

    return JSON.stringify({ virtualMachines: [{ meta: { name: 'web' }, spec }] })
  }

  await cluster.ok('pool create local --node sim-a-01 --kind FILE_THIN --path /srv/local')
  await cluster.ok('apply', manifest('#!/bin/sh\n'))
  await expect.poll(() => cluster.ok('vm list')).toContain('Running')

  const { stderr } = await cluster.run('apply', manifest('#!/bin/sh\ntrue\n'))
  expect(stderr).toContain('vm/web: cloud-init runs most user data only on first boot')
})
