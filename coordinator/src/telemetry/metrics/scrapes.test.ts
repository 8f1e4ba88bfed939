import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { trackScrapes } from './scrapes.ts'

it('a coordinator counts as scraped for ten minutes after its start and after each scrape', async () => {
  const clock = createFakeClock()
  const { isScraped, noteScrape } = trackScrapes(clock, true)
  for (let round = 0; round < 2; round++) {
    await clock.advance(599_999)
    expect(isScraped()).toBe(true)
    await clock.advance(1)
    expect(isScraped()).toBe(false)
    noteScrape()
  }
})

it('a coordinator without a metrics endpoint never counts as scraped', () => {
  expect(trackScrapes(createFakeClock(), false).isScraped()).toBe(false)
})
