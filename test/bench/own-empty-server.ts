/** The project's own server over TLS, with the same method that does nothing. */
import { readFileSync } from 'node:fs'
import { KeelsonError } from '@keelson/shared/errors'
import { createCertificateSource, createServer } from '@keelson/shared/grpc'
import { systemRng } from '@keelson/shared/runtime'
import { EMPTY } from './empty-call.ts'

const [, , certificateFile, keyFile, authorityFile, port] = process.argv
const read = (file: string | undefined) => readFileSync(file!, 'utf8')

const refuse = () => {
  throw new KeelsonError('UNAUTHENTICATED', 'nobody is known')
}

// Versions that `BASE=` names may have no thread for the port.
const ports = await import('@keelson/shared/port').catch(() => undefined)
const server = createServer({
  port: ports?.startPortThread({ debug: () => undefined }),
  listen: `127.0.0.1:${port}`,
  certificates: createCertificateSource(read(authorityFile), {
    certificatePem: read(certificateFile),
    privateKeyPem: read(keyFile),
  }),
  authenticator: { user: refuse, node: refuse },
  log: { error: () => undefined },
  rng: systemRng,
})

server.serve({ empty: EMPTY }, { empty: async (request) => request })
await server.listen()
