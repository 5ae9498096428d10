(function () {
  var root = document.documentElement;
  document.querySelectorAll(".needs-script").forEach(function (element) { element.hidden = false; });
  var theme = document.getElementById("theme");
  theme.hidden = false;
  theme.addEventListener("click", function () {
    var dark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
    root.dataset.theme = dark ? "light" : "dark";
  });
  document.getElementById("to-runs").hidden = !/^\/(runs|campaigns)\//.test(location.pathname) || location.protocol === "file:";
  var copy = document.getElementById("copy");
  if (copy && navigator.clipboard) {
    copy.hidden = false;
    copy.addEventListener("click", function () {
      navigator.clipboard.writeText(copy.dataset.text).then(function () { copy.textContent = "Copied"; }, function () {});
    });
  }
})();
