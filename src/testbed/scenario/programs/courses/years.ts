import { COURSE_2018, COURSE_2019 } from './peerster.js';
import { COURSE_SINCE_2021 } from './since-2021.js';

/**
 * The course years in which the protocol changed, keyed by the value of `--profile` and of the `profile` key in network
 * files.
 */
export const COURSES_BY_YEAR = { 2018: COURSE_2018, 2019: COURSE_2019, 2021: COURSE_SINCE_2021 } as const;

export type CourseYear = keyof typeof COURSES_BY_YEAR;
