/**
 * Calls `body`, prints the result and resolves to whether the check passed. If `body` throws, the check fails and the
 * process will exit with status 1.
 */
export async function runCheck(name, body) {
  try {
    await body();
    console.log(` ok   ${name}`);
    return true;
  } catch (error) {
    console.log(`FAIL  ${name}\n${error.stack}`);
    process.exitCode = 1;
    return false;
  }
}
