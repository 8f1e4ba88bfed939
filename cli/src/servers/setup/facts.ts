/** The former home of `SurveyedServer`. */
export type { SurveyedServer } from './survey.ts'
