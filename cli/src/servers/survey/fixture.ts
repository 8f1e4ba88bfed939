/** Test fixture: a survey without a server. */
import { type FactsOf, parseOutput, type SurveySection } from './survey-host.ts'

/** The facts of a server on which every section prints `text`. */
export function parseSurvey<const Sections extends readonly SurveySection<object>[]>(
  sections: Sections,
  text: string,
): FactsOf<Sections> {
  return Object.assign({}, ...sections.map((section) => section.parse(parseOutput(text))))
}
