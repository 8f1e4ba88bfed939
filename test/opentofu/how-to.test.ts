/** The first VM of the how-to, on a cluster that has only pools and a local image mirror. */
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { findCatalogImage } from '@keelson/shared/image-catalog'
import { expect, it } from 'vitest'
import { readText } from '../docs/markdown.ts'
import { startCluster } from '../manifests/cluster.ts'
import { createWorkspace, REQUIRED_PROVIDERS } from './workspace.ts'

it("the how-to's configuration applies as printed, and a destroy already fails in the plan while a volume is protected", async () => {
  const { file } = findCatalogImage('debian-13')!
  const image = Buffer.alloc(2 ** 20, 1)
  await using mirror = createServer(({ url = '' }, response) => {
    response.end(url.endsWith(file) ? image : `${hash('sha512', image)}  ${file}\n`)
  })
  await once(mirror.listen(0, '127.0.0.1'), 'listening')

  await using cluster = await startCluster()
  const { port } = mirror.address() as AddressInfo
  await cluster.ok(`cluster settings set image.mirror=http://127.0.0.1:${port}/`)

  for (const rack of 'abc') {
    await cluster.ok(`pool create local --node sim-${rack}-01 --kind FILE_THIN --path /pool`)
  }

  await using tofu = await createWorkspace({ KEELSON_CONFIG: cluster.config })
  const [, example] = /```hcl\n(.*?)```/s.exec(readText('docs/how-to/automation/opentofu.md'))!
  await tofu.write(REQUIRED_PROVIDERS + example)
  await tofu.ok('apply')

  await tofu.expectNoChanges()
  expect((await cluster.show('vm', 'db')).status.phase).toContain('RUNNING')

  expect(await tofu.refused('plan -destroy')).toMatch(/Cannot delete volume .*protect/)
  await cluster.ok('volume protection disable data')
  await tofu.ok('destroy')
})
