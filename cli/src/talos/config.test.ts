import { describe, expect, it } from 'vitest'
import { readTalosConfig } from './config.ts'

const pem = (text: string) => Buffer.from(text).toString('base64')
const KEY = pem('-----BEGIN ED25519 PRIVATE KEY-----')
const KEYS = `ca: ${pem('CA')}, crt: ${pem('CRT')}, key: ${KEY}`
const CONFIG = `
context: one
contexts:
  one: { endpoints: [10.0.0.1, 'fd00::2', 'tor.example:5000'], nodes: [10.0.0.5], ${KEYS} }
  many: { endpoints: [10.0.0.1], nodes: [10.0.0.5, 10.0.0.6], ${KEYS} }
  direct: { nodes: [10.0.0.5], ${KEYS} }
  bare: { ${KEYS} }
  007: { endpoints: [10.0.0.1], crt: ${pem('CRT')} }
`

describe('a talosconfig', () => {
  it('supplies endpoints, node and credentials, with 50000 as the default port', () => {
    expect(readTalosConfig(CONFIG)).toEqual({
      endpoints: ['10.0.0.1:50000', '[fd00::2]:50000', 'tor.example:5000'],
      node: '10.0.0.5',
      authorityPem: 'CA',
      // OpenSSL does not know Talos's own label.
      identity: { certificatePem: 'CRT', privateKeyPem: '-----BEGIN PRIVATE KEY-----' },
    })
  })

  it.each([
    ['many', '10.0.0.6', { endpoints: ['10.0.0.1:50000'], node: '10.0.0.6' }],
    ['direct', undefined, { endpoints: ['10.0.0.5:50000'], node: undefined }],
    ['bare', '10.0.0.7', { endpoints: ['10.0.0.7:50000'], node: undefined }],
  ])(
    'supplies the expected endpoint and target node for the context "%s" with --node %s',
    (context, node, target) => {
      expect(readTalosConfig(CONFIG, { context, node })).toMatchObject(target)
    },
  )

  it.each([
    ['many', 'context "many" has 2 nodes'],
    ['bare', 'context "bare" has neither endpoints nor nodes'],
    ['007', 'context "007" of the talosconfig has no ca'],
    ['two', 'the talosconfig has no context "two"'],
  ])('is refused for the context "%s" with the message: %s', (context, message) => {
    expect(() => readTalosConfig(CONFIG, { context })).toThrow(message)
  })

  it('is refused if it has no contexts or is not valid YAML', () => {
    expect(() => readTalosConfig('- a list')).toThrow('no context ""')
    expect(() => readTalosConfig('{')).toThrow('is not valid YAML')
  })
})
