// Package actions is what the dashboard can do to a dev cluster: actions, loads of records and guided
// stories. It knows neither HTTP nor HTML.
//
// An action has two halves. [Runner.Plan] checks the input and tells what would happen: in words, as
// command lines that do the same, and as znode writes. [Plan.Run] does it. The writes that are shown
// come from running the same code on a store that only takes notes.
//
// A story is a list of steps on a topic of its own. Each step does something, and then waits until
// the cluster really shows what the text promises. That state stays until [Runner.Next].
// The page replays the story's events. The story about batching also has a [Progress.Axis], made of what the
// leader reports.
//
// A page calls Plan twice, for the preview and again for the confirmation. Nothing in a
// plan may therefore be drawn at random.
package actions
