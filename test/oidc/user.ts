/** A person who fills in the provider's forms, without a browser. */
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import type { TestProvider } from './provider.ts'

/**
 * Follows a link to the provider and submits every form with these fields. Returns the query of the
 * final redirect, which is empty in the device flow.
 */
export async function visitProvider(
  { ca, issuer }: TestProvider,
  link: string,
  fields: Readonly<Record<string, string>>,
): Promise<string> {
  const cookies = new Map<string, string>()

  async function visit(url: URL, form?: URLSearchParams): Promise<string> {
    if (url.origin !== issuer) return url.search

    const cookie = [...cookies.values()].join('; ')
    const headers = { cookie, 'content-type': 'application/x-www-form-urlencoded' }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, { ca, headers, agent: false, method: form ? 'POST' : 'GET' }, resolve)
        .on('error', reject)
        .end(form?.toString())
    })

    for (const line of response.headers['set-cookie'] ?? []) {
      cookies.set(line.split('=')[0]!, line.split(';')[0]!)
    }

    const page = await text(response)
    if (response.headers.location) return visit(new URL(response.headers.location, url))
    if (response.statusCode !== 200) throw new Error(`${url} responded with ${page}`)

    const action = /<form[^>]* action="([^"]+)"/.exec(page)?.[1]
    if (action === undefined || form?.has('abort')) return ''

    const next = new URLSearchParams({ password: 'any', ...fields })
    for (const [, name, value] of page.matchAll(/type="hidden" name="(\w+)" value="([^"]*)"/g)) {
      next.set(name!, value!)
    }

    return visit(new URL(action, url), next)
  }

  return visit(new URL(link))
}
