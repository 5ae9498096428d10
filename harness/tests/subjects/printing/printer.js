// The printer in JavaScript. See README.md.
const style = process.argv[2];
let index = 0;
require("node:readline")
  .createInterface({ input: process.stdin })
  .on("line", (command) => {
    const sent = ++index;
    setImmediate(() => {
      for (let peer = 0; peer < 3; peer++) console.log("sent", sent, "to", peer);
    });
    if (style === "pieces") {
      process.stdout.write(`applied ${index}: `);
      process.stdout.write(`${command}\n`);
    } else {
      console.log(`applied ${index}: ${command}`);
    }
    if (style === "raises" && index === 2) console.error("handler failed:", new RangeError("no such entry"));
  });
