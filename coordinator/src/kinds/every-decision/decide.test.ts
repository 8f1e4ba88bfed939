import { fileURLToPath } from 'node:url'
import { listScripts, playScript } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createDecideScript } from '../../testing/index.ts'

const TESTDATA = fileURLToPath(new URL('../testdata', import.meta.url))

describe('golden-file tests of coordinator commands', () => {
  it.each(listScripts(TESTDATA))('the script %s produces its recorded output', async (name) => {
    const { expected, actual } = await playScript(TESTDATA, name, createDecideScript())
    expect(actual).toBe(expected)
  })
})
