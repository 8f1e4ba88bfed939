/** The pull side of an OCI registry, for Helm charts and Flux artifacts. */
import { hash } from 'node:crypto'
import type { ServerResponse } from 'node:http'

/** Artifacts are found by the last part of their repository's name. */
export interface Registry {
  /** Adds a gzipped tar archive as a Helm chart, which an OCIRepository also reads. */
  add(name: string, version: string, archive: Buffer): void
  /** Answers a request for a path below /v2/. */
  serve(path: string, response: ServerResponse): void
}

const MANIFEST = 'application/vnd.oci.image.manifest.v1+json'

/** Creates an empty registry. */
export function createRegistry(): Registry {
  const blobs = new Map<string, Buffer>()
  const tags = new Map<string, string>()

  const addBlob = (content: Buffer, mediaType: string) => {
    const digest = `sha256:${hash('sha256', content)}`
    blobs.set(digest, content)
    return { mediaType, digest, size: content.length }
  }

  const addJson = (value: object, type: string) => addBlob(Buffer.from(JSON.stringify(value)), type)
  return {
    add(name, version, archive) {
      const config = addJson({ name, version }, 'application/vnd.cncf.helm.config.v1+json')
      const layers = [addBlob(archive, 'application/vnd.cncf.helm.chart.content.v1.tar+gzip')]
      const manifest = addJson({ schemaVersion: 2, mediaType: MANIFEST, config, layers }, MANIFEST)
      tags.set(`${name}:${version}`, manifest.digest)
    },
    serve(path, response) {
      if (path === '/v2/') return void response.end('{}')

      // containerd names the upstream registry in a query.
      const [name, section, reference = ''] = path.split('?')[0]!.split('/').slice(-3)
      const digest = tags.get(`${name}:${reference}`) ?? reference
      const content = blobs.get(digest)
      if (!content) return void response.writeHead(404).end()

      response.writeHead(200, {
        'Content-Type': section === 'manifests' ? MANIFEST : 'application/octet-stream',
        'Content-Length': content.length,
        'Docker-Content-Digest': digest,
      })
      response.end(content)
    },
  }
}
