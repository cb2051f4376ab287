using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fitzwire.Driver;

/// <summary>Records the SDK's activities and measurements through the listeners that OpenTelemetry uses too.</summary>
internal static class Recorder
{
    private static readonly List<JsonNode> Spans = []; // also the lock of the recorder
    private static readonly List<(JsonObject Series, long Value)> Points = [];
    private static ActivityListener? _activities;
    private static MeterListener? _meters;

    /// <summary>Starts or stops recording. Listeners see every client of the process, so the latest decides.</summary>
    public static void Use(bool wanted)
    {
        if (!wanted && _activities is null) return;
        _activities?.Dispose();
        _meters?.Dispose();
        _activities = null;
        if (!wanted) return;
        _activities = new()
        {
            ShouldListenTo = source => source.Name == FitzTelemetry.SourceName,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = Add,
        };
        ActivitySource.AddActivityListener(_activities);
        _meters = new()
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == FitzTelemetry.SourceName) listener.EnableMeasurementEvents(instrument);
            },
        };
        _meters.SetMeasurementEventCallback<long>((counter, amount, tags, _) => Add(counter, amount, tags));
        _meters.SetMeasurementEventCallback<double>((histogram, _, tags, _) => Add(histogram, 1, tags));
        _meters.Start();
    }

    /// <summary>Returns the result of telemetry.read.</summary>
    public static JsonObject Read()
    {
        lock (Spans)
        {
            foreach ((JsonObject series, long value) in Points) series["value"] = value;
            var recorded = new JsonObject
            {
                ["spans"] = new JsonArray([.. Spans]),
                ["metrics"] = new JsonArray([.. Points.Select(point => point.Series)]),
            };
            Spans.Clear();
            Points.Clear();
            return recorded;
        }
    }

    private static void Add(Activity activity)
    {
        var span = new JsonObject
        {
            ["name"] = activity.DisplayName,
            ["kind"] = activity.Kind.ToString().ToLowerInvariant(),
            ["failed"] = activity.Status == ActivityStatusCode.Error,
            ["id"] = activity.SpanId.ToHexString(),
            ["parent"] = activity.ParentSpanId.ToHexString(),
            ["links"] = new JsonArray([.. activity.Links.Select(link => (JsonNode)link.Context.SpanId.ToHexString())]),
            ["attributes"] = JsonSerializer.SerializeToNode(activity.TagObjects.ToDictionary()),
        };
        lock (Spans) Spans.Add(span);
    }

    private static void Add(Instrument instrument, long amount, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        IReadOnlyList<double>? buckets = (instrument as Histogram<double>)?.Advice?.HistogramBucketBoundaries;
        var series = new JsonObject
        {
            ["name"] = instrument.Name,
            ["unit"] = instrument.Unit ?? "",
            ["description"] = instrument.Description,
            ["buckets"] = JsonSerializer.SerializeToNode(buckets),
            ["attributes"] = JsonSerializer.SerializeToNode(tags.ToArray().ToDictionary()),
        };
        lock (Spans)
        {
            int known = Points.FindIndex(point => JsonNode.DeepEquals(point.Series, series));
            if (known < 0) Points.Add((series, amount));
            else Points[known] = (series, Points[known].Value + amount);
        }
    }
}
