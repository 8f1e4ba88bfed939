/** The only server that the Talos guest can reach. It has the guest's images. */
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { runCommand } from '../../kubernetes/node/command.ts'

/** A listening server. */
export interface Registry extends Disposable {
  readonly port: number
  /** Adds "host/name:tag". The script fills its working directory with the image's files. */
  addImage(name: string, script: string, ...args: string[]): Promise<void>
}

/** Listens on a free loopback port, and builds images below `directory`. */
export async function startRegistry(directory: string): Promise<Registry> {
  const files = new Map<string, { readonly content: Buffer; readonly type: string }>()
  const server = createServer((request, response) => {
    const file = files.get(request.url!.split('?')[0]!)
    if (!file) return response.writeHead(404).end()

    const headers = { 'content-type': file.type, 'content-length': file.content.length }
    return response.writeHead(200, headers).end(file.content)
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')

  function addBlob(prefix: string, kind: string, data: Buffer | object) {
    const content = Buffer.isBuffer(data) ? data : Buffer.from(JSON.stringify(data))
    const digest = `sha256:${hash('sha256', content)}`
    const type = `application/vnd.oci.image.${kind}`
    files.set(`${prefix}/${digest}`, { content, type })
    return { mediaType: type, digest, size: content.length }
  }

  return {
    port: (server.address() as AddressInfo).port,
    async addImage(name, script, ...args) {
      const [, repository = '', tag] = name.split(/[/:]/)
      const cwd = join(directory, repository)
      await mkdir(cwd)

      const pack = `umask 022; chmod 755 .\n${script}\ntar --numeric-owner -cf "$PWD.tar" .`
      await runCommand('sh', ['-ec', pack, 'sh', ...args], { cwd })

      const blobs = `/v2/${repository}/blobs`
      const manifests = `/v2/${repository}/manifests`
      const layer = addBlob(blobs, 'layer.v1.tar', await readFile(`${cwd}.tar`))
      const config = addBlob(blobs, 'config.v1+json', {
        architecture: 'amd64',
        os: 'linux',
        rootfs: { type: 'layers', diff_ids: [layer.digest] },
      })

      const manifest = { schemaVersion: 2, config, layers: [layer] }
      const { digest } = addBlob(manifests, 'manifest.v1+json', manifest)
      files.set(`${manifests}/${tag}`, files.get(`${manifests}/${digest}`)!)
    },
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}
