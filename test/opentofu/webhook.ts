/** A loopback receiver for the notification targets that the tests create. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

/** A running receiver. */
export interface Webhook extends AsyncDisposable {
  readonly url: string
  /** The path of each request so far. */
  readonly paths: readonly string[]
}

/** Starts one that accepts every request. */
export async function startWebhook(): Promise<Webhook> {
  const paths: string[] = []
  const server = createServer((request, response) => {
    paths.push(request.url ?? '')
    response.end()
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    paths,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  }
}
